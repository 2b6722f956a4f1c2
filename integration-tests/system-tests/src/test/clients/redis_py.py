"""An application with redis-py at its defaults: python3 redis_py.py GROUP USER PASSWORD TIMEOUT_MILLIS SENTINEL...

Sets the key on each input line, and prints one line for each: "ok" or the error.
"""

import sys

import redis
from redis.sentinel import Sentinel

group, username, password, timeout, *sentinels = sys.argv[1:]
seconds = int(timeout) / 1000
addresses = [(host, int(port)) for host, port in (sentinel.rsplit(":", 1) for sentinel in sentinels)]
primary = Sentinel(addresses, socket_timeout=seconds).master_for(
    group, username=username, password=password, socket_timeout=seconds
)
for line in sys.stdin:
    try:
        primary.set(line.strip(), "1")
        print("ok", flush=True)
    except redis.RedisError as error:
        print(f"{type(error).__name__}: {error}".replace("\n", " "), flush=True)
