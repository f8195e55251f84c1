# This client of the shop in docs/callout.md places an order as Alice, and then prints her invoices.
# It reads NATS_URL, the file "token" and, in operator mode, NATS_CREDS (the path of sentinel.creds).
# The connect timeout is longer than the two seconds that the server waits for the callout service.
#
# Use a current nats-py: in operator mode, the client must send a token together with a credential.
# nats-py 2.15 does not reconnect after an expiry (https://github.com/nats-io/nats.py/issues/1019), so the loop does that itself.
# CI checks only the syntax of this file. "make clients" runs it where nats-py[nkeys] is installed.
import asyncio
import os
import random
from pathlib import Path

import nats
from nats.aio.client import Client
from nats.aio.msg import Msg


async def show(message: Msg) -> None:
    print(message.data.decode(), flush=True)


async def log_in() -> Client:
    nc = await nats.connect(
        os.environ["NATS_URL"],
        inbox_prefix="_INBOX_web.alice",
        token=Path("token").read_text().strip(),
        user_credentials=os.environ.get("NATS_CREDS"),
        allow_reconnect=False,
        connect_timeout=5,
    )
    await nc.subscribe("billing.events.alice.>", cb=show)
    return nc


def pause(failures: int) -> float:
    """A random time that grows while logins fail. Without it, thousands of clients keep each other out after a restart of the server."""
    if failures == 0:
        return random.uniform(0.25, 0.75)
    return random.uniform(0, 0.3 if failures == 1 else 2 * 2 ** min(failures, 4))


async def main() -> None:
    nc = await log_in()
    await show(await nc.request("orders.create", b"socks", timeout=5))
    failures = 0
    while True:
        await asyncio.sleep(pause(failures))
        if nc.is_closed:
            try:
                nc = await log_in()
                failures = 0
            except (nats.errors.Error, OSError, asyncio.TimeoutError) as error:
                print(error, flush=True)
                if not isinstance(error, (ConnectionRefusedError, nats.errors.NoServersError)):
                    failures += 1


asyncio.run(main())
