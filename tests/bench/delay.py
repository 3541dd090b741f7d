"""A TCP relay on loopback that adds a network's round trip."""

import asyncio
import contextlib
import threading


async def forward(reader, writer, seconds):
    later = asyncio.get_running_loop().call_later
    with contextlib.suppress(ConnectionError):
        while data := await reader.read(1 << 16):
            later(seconds, writer.write, data)
    later(seconds, writer.close)


def relay(port, round_trip):
    """Returns a port that leads to `port`, with half of `round_trip` seconds in each direction."""

    async def connect(from_client, to_client):
        from_server, to_server = await asyncio.open_connection("127.0.0.1", port)
        await asyncio.gather(forward(from_client, to_server, round_trip / 2), forward(from_server, to_client, round_trip / 2))

    loop = asyncio.new_event_loop()
    server = loop.run_until_complete(asyncio.start_server(connect, "127.0.0.1", 0))
    threading.Thread(target=loop.run_forever, daemon=True).start()
    return server.sockets[0].getsockname()[1]
