// The section "Your orders". It uses the helpers of index.html, and OrderList.cs serves its pages.

// The tokens of the pages up to the shown one. A token belongs to one query, so another customer or filter begins at the first page.
let pageTokens = [""];
let shownQuery = "";
let lastRequest = 0;

async function showOwnOrders() {
  const filters = new URLSearchParams({ status: find("status").value, product: find("product").value });
  const query = `customers/${encodeURIComponent(customer.value.trim() || "ann")}/orders/recent?${filters}`;
  if (query !== shownQuery) pageTokens = [""];
  shownQuery = query;

  const request = ++lastRequest;
  const tokens = pageTokens;
  const response = await fetch(`${query}&continuation=${tokens.at(-1)}`);

  // While the index is being built, the response says so.
  const page = response.ok || response.status === 503 ? await response.json() : { detail: `The list answered ${response.status}.` };
  if (request !== lastRequest) return;

  const rows = (page.orders ?? []).map(({ order, status }) => row(`${list(order.items).join(", ")} (${status})`));
  if (page.isPartial) rows.push(note("Older orders are not searched yet."));
  find("own").replaceChildren(...rows.length ? rows : [note(page.detail ?? "None.")]);
  const total = page.isCountCut ? `${page.count}+` : page.count;
  find("page").textContent = total ? `Page ${tokens.length}, ${total} in all` : `Page ${tokens.length}`;
  offerPage("newer", tokens.length > 1, tokens.slice(0, -1));
  offerPage("older", Boolean(page.continuation), [...tokens, page.continuation]);
}

function offerPage(button, exists, tokens) {
  find(button).disabled = !exists;
  find(button).onclick = () => {
    pageTokens = tokens;
    refresh();
  };
}

function setUpOrderFilters() {
  find("product").append(...products.map(product => new Option(product)));
  find("product").onchange = refresh;
  find("status").onchange = refresh;
}
