"""A small order service built with FastAPI and pydantic. Start a onebox, then run:

    pip install fastapi uvicorn uvloop
    ARION_SERVERS=127.0.0.1:34801,127.0.0.1:34802 uvicorn fastapi_orders:app
"""

import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from decimal import Decimal
from typing import Annotated, Literal
from uuid import UUID

from fastapi import FastAPI, HTTPException, Query, Request
from fastapi.responses import JSONResponse
from pydantic import AwareDatetime, BaseModel

import arion


class Order(BaseModel):
    total: Decimal
    placed: AwareDatetime
    status: Literal["open", "paid"] = "open"


class OrderPage(BaseModel):
    orders: dict[UUID, Order]
    cursor: str | None


db = arion.aio.connect(os.environ.get("ARION_SERVERS", "127.0.0.1:34801"))
orders = db.table(os.environ.get("ARION_TABLE", "orders"), arion.model_codec(Order))


@asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    async with db:
        await db.create_table(orders.name)
        await orders.create_index("by_placed", "placed")
        yield


app = FastAPI(lifespan=lifespan)

STATUSES: dict[type[Exception], int] = {
    arion.InvalidArgument: 400,
    arion.ConditionFailed: 409,
    arion.Unavailable: 503,
    arion.UnknownOutcome: 504,  # The write may have been applied.
}


@app.exception_handler(arion.ArionError)
async def report(_: Request, error: arion.ArionError) -> JSONResponse:
    return JSONResponse({"detail": str(error)}, STATUSES.get(type(error), 500))


@app.put("/customers/{customer}/orders/{order_id}", status_code=201)
async def place_order(customer: str, order_id: UUID, order: Order) -> Order:
    """The caller chooses the order id, so a retried request cannot place a duplicate order."""
    await orders.set(customer, str(order_id), order, if_version=0)
    return order


@app.get("/customers/{customer}/orders/{order_id}")
async def get_order(customer: str, order_id: UUID) -> Order:
    order = await orders.get(customer, str(order_id))
    if order is None:
        raise HTTPException(404, "order not found")
    return order


@app.post("/customers/{customer}/orders/{order_id}/payment")
async def pay_order(customer: str, order_id: UUID) -> Order:
    return await orders.update(customer, str(order_id), 'status = "paid"', where='status = "open"')


@app.get("/customers/{customer}/orders")
async def list_orders(
    customer: str, limit: Annotated[int | None, Query(ge=1, le=1000)] = None, cursor: str | None = None
) -> OrderPage:
    page = await orders.range(customer, limit=limit).page(cursor)
    return OrderPage(orders={UUID(record.sort_key): record.value for record in page}, cursor=page.cursor)


@app.get("/revenue")
async def revenue(since: AwareDatetime) -> Decimal:
    [group] = await orders.query('placed >= ? and status = "paid"', since).aggregate("sum(total)")
    return Decimal(group.values[0] or 0)
