# docker build --build-context packages=../packages -t IMAGE .
# The context "packages" is the folder with Quorleans' packages. Leave it out if a nuget.config in this folder names a feed with them.
FROM scratch AS packages

FROM mcr.microsoft.com/dotnet/sdk:11.0 AS build
COPY --from=packages / /packages/
WORKDIR /source
COPY . .
# Orleans places grains on a silo as soon as it joins. Without ReadyToRun, their first calls wait for the JIT compiler.
RUN dotnet publish *.csproj -c Release -o /out/app -p:PublishReadyToRun=true -p:RestoreAdditionalProjectSources=/packages
# The chart's jobs run the CLI.
RUN dotnet tool install quorleans --version "0.11.*" --add-source /packages --tool-path /out/cli

FROM mcr.microsoft.com/dotnet/aspnet:11.0
COPY --from=build /out/cli /usr/local/bin
COPY --from=build /out/app /app
WORKDIR /app
# The user "app". Kubernetes can check runAsNonRoot only for a number.
USER 1654
ENTRYPOINT ["/app/PROGRAM_NAME"]
