"""Books the orders of the queue in the database."""

import json
import time

from services import UNAVAILABLE, query, queue


def book(order: dict) -> None:
    """Waits out an absent database, which is not the order's fault. An order may come twice; its id books it once."""
    while True:
        try:
            query("INSERT INTO orders VALUES (%s, %s) ON CONFLICT DO NOTHING", order["id"], order["item"])
            return
        except UNAVAILABLE as error:
            print("waiting for the database:", str(error).strip())
            time.sleep(1)


def work() -> None:
    """Takes one order. If this process dies, the queue hands the order out again after ten seconds."""
    job = queue("orders/claim", wait="30s", visibility="10s")
    if job is None:
        return
    try:
        book(json.loads(job["body"]))
    except (ValueError, KeyError, TypeError) as error:
        queue("orders/fail", f"this is no order: {error!r}", receipt=job["receipt"])
    else:
        queue("orders/ack", receipt=job["receipt"])
        print("booked order", job["position"])


while True:
    try:
        work()
    except UNAVAILABLE as error:
        print("waiting for the queue:", error)
        time.sleep(1)
