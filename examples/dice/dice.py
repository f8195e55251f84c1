#!/usr/bin/env python3
# cotalctl serve --creds dice.creds --lines -- ./dice.py
# Each line of the input is a request, and each line of the output answers the request with its id.
import json
import random
import sys

for line in sys.stdin:
    request = json.loads(line)
    args = request["args"] or {}
    sides = args.get("sides", 6) if isinstance(args, dict) else None
    if isinstance(sides, int) and sides > 0:
        answer = {"result": {"rolled": random.randint(1, sides)}}
    else:
        answer = {"error": {"code": "bad-request", "message": "sides must be a positive integer", "outcome": "not-executed"}}
    print(json.dumps({"id": request["id"], **answer}), flush=True)
