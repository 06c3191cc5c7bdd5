using System.Buffers;
using System.ComponentModel;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Cloning;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Serializers;
using Orleans.Serialization.WireProtocol;
using Quorleans.Providers;

// Orleans generated these classes for version 0.9, and the generated code of assemblies that were compiled against it names them.
// Like all of Orleans' generated classes, they are not a listed API.
#pragma warning disable CA1707, CS1591, IDE0130, RS0016
namespace OrleansCodeGen.Quorleans.Providers;

[EditorBrowsable(EditorBrowsableState.Never)]
public abstract class EarlierCodec<T>(ICodecProvider codecs) : IFieldCodec<T>, IDeepCopier<T>
{
    public void WriteField<TBufferWriter>(ref Writer<TBufferWriter> writer, uint fieldIdDelta, Type? expectedType, T? value)
        where TBufferWriter : IBufferWriter<byte> => codecs.GetCodec<T>().WriteField(ref writer, fieldIdDelta, expectedType!, value!);

    public T ReadValue<TInput>(ref Reader<TInput> reader, Field field) => codecs.GetCodec<T>().ReadValue(ref reader, field)!;

    public T DeepCopy(T? input, CopyContext context) => codecs.GetDeepCopier<T>().DeepCopy(input!, context)!;
}

[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Codec_StoredState<T>(ICodecProvider codecs) : EarlierCodec<StoredState<T>>(codecs);

[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Copier_StoredState<T>(ICodecProvider codecs) : EarlierCodec<StoredState<T>>(codecs);

[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Codec_GrainPage<T>(ICodecProvider codecs) : EarlierCodec<GrainPage<T>>(codecs);

[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Copier_GrainPage<T>(ICodecProvider codecs) : EarlierCodec<GrainPage<T>>(codecs);
