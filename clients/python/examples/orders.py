"""A Python version of the shop in examples/orders, using the same records.

It has no authentication. Start a onebox, then run:

    python3 orders.py
    curl -X PUT localhost:8080/customers/ada -d '{"email": "ada@example.com"}'
    curl -X PUT localhost:8080/products/tea -d '{"price": 450, "stock": 10}'
    curl -X PUT localhost:8080/customers/ada/orders/1 -d '{"tea": 2}'
    curl -X POST localhost:8080/customers/ada/orders/1/payment
    curl 'localhost:8080/orders?status=paid&min_total=500'
"""

import argparse
import json
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit

import arion

PAGE_SIZE = 20
MAX_BODY = 64 << 10


def require_count(value: object, least: int) -> None:
    if type(value) is not int or value < least:
        raise ValueError(f"expected an integer of at least {least}, got {value!r}")


class Store:
    """The shop's data, all in one table.

    The hash key customer:ID has the sort keys profile and order/ID, and product:SKU has the sort key details.
    The hash keys email:ADDRESS are claims that keep email addresses unique.
    """

    def __init__(self, table: arion.Table) -> None:
        self.table = table
        table.create_index("by_status", "status", "placed_at", sort_key_prefix="order/")
        table.create_index("by_tag", "tags[*]", "placed_at", sort_key_prefix="order/")

    def register(self, customer: str, email: str) -> Any:
        """Create a customer or change their email address, which must be unique."""

        def change(tx: arion.Transaction) -> Any:
            profile = tx.get(f"customer:{customer}", "profile", {})
            if profile:
                tx.release("email:" + profile["email"], customer)
            tx.claim("email:" + email, customer)
            tx.update(f"customer:{customer}", "profile", "email = ?", email, create=True)
            return profile | {"email": email}

        return self.table.transact(change)

    def offer(self, sku: str, price: int, stock: int) -> Any:
        require_count(price, 0)
        require_count(stock, 0)
        product = {"price": price, "stock": stock}
        self.table.set(f"product:{sku}", "details", product)
        return product

    def place(self, customer: str, order_id: str, items: dict[str, int]) -> Any:
        """Atomically store an order and deduct its items from the stock."""
        batch = self.table.batch()
        for sku, quantity in items.items():
            require_count(quantity, 1)
            batch.get(f"product:{sku}", "details")
        products = dict(zip(items, batch.execute(), strict=True))
        if not products or None in products.values():
            raise ValueError("an order must contain at least one product, and all its products must exist")
        order = {"id": order_id, "customer": customer, "status": "open", "placed_at": datetime.now(UTC), "items": items}
        order["total"] = sum(products[sku]["price"] * quantity for sku, quantity in items.items())

        # Use conditions instead of reads, so that concurrent orders for the same product do not conflict and
        # retry.
        def store(tx: arion.Transaction) -> None:
            for sku, quantity in items.items():
                tx.require(f"product:{sku}", "details", "stock >= ? and price = ?", quantity, products[sku]["price"])
                tx.update(f"product:{sku}", "details", "stock -= ?", quantity)
            tx.update(f"customer:{customer}", "profile", "orders += 1")
            tx.set(f"customer:{customer}", f"order/{order_id}", order, if_version=0)

        self.table.transact(store)
        return order

    def update(self, customer: str, order_id: str, actions: str, *args: Any, where: str | None = None) -> Any:
        return self.table.update(f"customer:{customer}", f"order/{order_id}", actions, *args, where=where)

    def newest(self, where: str, *args: Any) -> arion.Query:
        """Select the matching orders of all customers, newest first. The servers choose the index."""
        return self.table.query(
            where,
            *args,
            sort_key_prefix="order/",
            order_by="placed_at desc",
            limit=PAGE_SIZE,
            fields=["id", "customer", "status", "placed_at", "tags", "total"],
        )

    def of_customer(self, customer: str) -> arion.Query:
        return self.table.range(f"customer:{customer}", sort_key_prefix="order/", limit=PAGE_SIZE)

    def totals(self) -> Any:
        groups = self.table.scan(sort_key_prefix="order/").aggregate("count(*)", "sum(total)", group_by="status")
        return [{"status": status, "orders": orders, "total": total} for [status], [orders, total], _ in groups]


def route(store: Store, words: list[str], params: dict[str, str], body: Any) -> Any:
    match words, body:
        case ["PUT", "customers", customer], {"email": str(email)} if email:
            return store.register(customer, email)
        case ["PUT", "products", sku], {"price": price, "stock": stock}:
            return store.offer(sku, price, stock)
        case ["PUT", "customers", customer, "orders", order_id], dict():
            return store.place(customer, order_id, body)
        case ["POST", "customers", customer, "orders", order_id, "payment"], _:
            return store.update(customer, order_id, 'status = "paid"', where='status = "open"')
        case ["PUT", "customers", customer, "orders", order_id, "tags", tag], _:
            return store.update(customer, order_id, "add ? to tags", tag)
        case ["DELETE", "customers", customer, "orders", order_id, "tags", tag], _:
            return store.update(customer, order_id, "remove ? from tags", tag)
        case ["GET", "totals"], _:
            return store.totals()
        case ["GET", "customers", customer, "orders"], _:
            query = store.of_customer(customer)
        case ["GET", "tags", tag, "orders"], _:
            query = store.newest("tags[*] = ?", tag)
        case ["GET", "orders"], _:
            least = int(params.get("min_total", 0))
            query = store.newest("status = ? and total >= ?", params.get("status", "open"), least)
        case _:
            raise ValueError("unknown route or invalid request body")
    page = query.page(params.get("page"))
    return {"orders": [record.value for record in page], "next_page": page.cursor}


STATUSES = {ValueError: 400, arion.RecordNotFound: 404, arion.ConditionFailed: 409, arion.AlreadyExists: 409}


def server_for(store: Store, port: int) -> ThreadingHTTPServer:
    class Handler(BaseHTTPRequestHandler):
        def answer(self) -> None:
            url = urlsplit(self.path)
            words = [self.command, *map(unquote, url.path.split("/")[1:])]
            try:
                body = self.rfile.read(min(int(self.headers.get("Content-Length", 0)), MAX_BODY))
                status, result = 200, route(store, words, dict(parse_qsl(url.query)), json.loads(body or b"null"))
            except (ValueError, arion.ArionError) as error:
                status = next((code for kind, code in STATUSES.items() if isinstance(error, kind)), 503)
                result = {"error": str(error)}
            self.send_response(status)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(arion.JSON.encode(result))

        do_GET = do_PUT = do_POST = do_DELETE = answer

    return ThreadingHTTPServer(("127.0.0.1", port), Handler)


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--servers", default="127.0.0.1:34801", help="comma-separated replica servers")
    parser.add_argument("--table", default="temp", help="an existing table")
    parser.add_argument("--port", type=int, default=8080)
    flags = parser.parse_args()
    server_for(Store(arion.connect(flags.servers).table(flags.table)), flags.port).serve_forever()
