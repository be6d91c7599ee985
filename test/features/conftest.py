import contextlib
import http.server
import json
import random
import threading

import pytest


@pytest.fixture
def provider():
    """Yields the parameters of a model whose vectors are seeded by their texts, and an event without which it stalls a backfill.

    The vector of the text "bad" is too short.
    """
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            texts = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["inputs"]
            if len(texts) > 1:
                may_backfill.wait()
            with contextlib.suppress(OSError):
                self.send_response(200)
                self.end_headers()
                self.wfile.write(json.dumps([list(random.Random(text).randbytes(1 if text == "bad" else 8)) for text in texts]).encode())

    may_backfill = threading.Event()
    may_backfill.set()
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as service:
        threading.Thread(target=service.serve_forever, daemon=True).start()
        yield {"provider": "TEI", "endpoint": f"http://127.0.0.1:{service.server_port}"}, may_backfill
        may_backfill.set()
        service.shutdown()
