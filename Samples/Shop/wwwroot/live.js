// The section "Live". It uses the helpers of index.html. OrderGrain sends the news, from whichever process runs that grain.

// A WebSocket without negotiation is a single request, so it needs no sticky sessions.
const hub = new signalR.HubConnectionBuilder()
  .withUrl("live", { transport: signalR.HttpTransportType.WebSockets, skipNegotiation: true })
  .build();

hub.on("news", ({ order, isShipped }) => {
  const news = find("news");
  news.prepend(row(`${list(order.items).join(", ")}: ${isShipped ? "shipped" : "placed"}`));
  news.children[5]?.remove();
  refresh();
});

async function follow() {
  if (hub.state !== signalR.HubConnectionState.Connected) return;
  const name = customer.value.trim() || "ann";
  await hub.invoke("Follow", name);
  find("following").textContent = `Following the orders of ${name}.`;
}

// A new connection is in no group, and has missed the news of the time between. The lists come from the store, so they miss nothing.
async function connect() {
  find("following").textContent = "Connecting…";
  try {
    await hub.start();
  } catch {
    setTimeout(connect, 2000);
    return;
  }

  await follow();
}

hub.onclose(() => setTimeout(connect, 500));
