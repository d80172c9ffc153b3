"""A FastAPI server for orders and wallets, with a webhook for a payment provider."""

import logging
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from typing import Annotated

from fastapi import Body, Depends, FastAPI, HTTPException, Request
from fastapi.responses import JSONResponse
from orders import Order, Summary
from pydantic import BaseModel, Field, ValidationError
from troupe import AsyncClient, Refused, Unanswered, http_status
from wallets import Wallet
from webhooks import is_authentic, load_key

WEBHOOK_BYTES_MAX = 65536
WEBHOOK_KEY = load_key()
logger = logging.getLogger(__name__)


@asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncGenerator[dict[str, AsyncClient]]:
    async with AsyncClient() as troupe:
        yield {"troupe": troupe}


async def get_client(request: Request) -> AsyncClient:
    troupe: AsyncClient = request.state.troupe
    return troupe


Troupe = Annotated[AsyncClient, Depends(get_client)]
app = FastAPI(title="Shop", lifespan=lifespan)


@app.exception_handler(Refused)
@app.exception_handler(Unanswered)
async def call_failed(_: Request, error: Refused | Unanswered) -> JSONResponse:
    status = http_status(error)
    if status < 500:
        return JSONResponse({"detail": error.text}, status)
    logger.error("call failed: %r", error)  # the text can name internal addresses
    return JSONResponse({"detail": "The request failed. Try again later."}, status)


@app.put("/orders/{id}")
async def place(
    id: str, item: Annotated[str, Body(embed=True)], troupe: Troupe
) -> Summary:
    return await troupe(Order, id).place(item)


@app.get("/orders/{id}")
async def show(id: str, troupe: Troupe) -> Summary:
    return await troupe(Order, id).show()


@app.get("/wallets/{id}")
async def balance(id: str, troupe: Troupe) -> int:
    return await troupe(Wallet, id).balance()


class Event(BaseModel):
    type: str
    data: object = None


class Payment(BaseModel):
    id: str = Field(min_length=1)
    order: str
    cents: int


class TopUp(BaseModel):
    id: str = Field(min_length=1, max_length=128)
    wallet: str
    cents: int = Field(gt=0)


async def signed_body(request: Request) -> bytes:
    """Return the raw body after checking its signature."""
    body = b""
    async for chunk in request.stream():
        body += chunk
        if len(body) > WEBHOOK_BYTES_MAX:
            raise HTTPException(413, f"The limit is {WEBHOOK_BYTES_MAX} bytes.")
    if not is_authentic(WEBHOOK_KEY, request.headers, body):
        raise HTTPException(401, "The signature is invalid or has expired.")
    return body


@app.post("/webhooks/payments", status_code=204)
async def paid(body: Annotated[bytes, Depends(signed_body)], troupe: Troupe) -> None:
    """Reply after the commit, so that the provider retries until the payment is saved."""
    try:
        event = Event.model_validate_json(body)
        if event.type == "payment.succeeded":
            payment = Payment.model_validate(event.data)
            await troupe(Order, payment.order).pay(payment.id, payment.cents)
        elif event.type == "top_up.succeeded":
            top_up = TopUp.model_validate(event.data)
            await troupe(Wallet, top_up.wallet).top_up(top_up.id, top_up.cents)
    except ValidationError as error:
        raise HTTPException(422, str(error)) from None
