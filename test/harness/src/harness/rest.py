"""HTTP requests that are sent exactly once, and never through a proxy."""
import http.client
import json
import re
import urllib.request

from harness import CallFailed

HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))
TIMEOUT_SECONDS = 600


def get(url, timeout=3):
    """Returns the body of a successful response, or None."""
    try:
        with HTTP.open(url, timeout=timeout) as response:
            return response.read()
    except OSError:
        return None


def samples(metrics):
    """Returns the value of each series in the body of a response from /metrics, by its name and its labels without braces."""
    lines = re.findall(r"^(\w+)(?:\{(.*)\})? (\S+)", metrics.decode(), re.MULTILINE)
    return {(name, labels): float(value) for name, labels, value in lines}


def post(uri, route, body, headers=None, timeout=TIMEOUT_SECONDS):
    """Calls the REST API and returns the whole response, whatever its code. Raises CallFailed if there is none.

    Credentials in `uri` are sent as the token.
    """
    scheme, token, host = re.fullmatch("(.*://)(?:(.*)@)?(.*)", uri).groups()
    defaults = {"Content-Type": "application/json"} | ({"Authorization": f"Bearer {token}"} if token else {})
    request = urllib.request.Request(f"{scheme}{host}/v2/vectordb/{route}", json.dumps(body).encode(), defaults | (headers or {}))
    try:
        with HTTP.open(request, timeout=timeout) as response:
            return json.load(response)
    except (OSError, http.client.HTTPException) as error:
        raise CallFailed(f"{route}: {error!r}") from None


def call(uri, route, body, headers=None, timeout=TIMEOUT_SECONDS):
    """Calls the REST API and returns the data of the response. Raises CallFailed unless the call succeeds."""
    response = post(uri, route, body, headers, timeout)
    if response["code"] != 0:
        raise CallFailed(f"{route}: error {response['code']}: {response['message']}")
    return response["data"]


def explain(uri: str, **search: object) -> dict:
    """Runs a search and returns the root of its steps. Raises CallFailed unless it succeeds."""
    response = post(uri, "entities/search", search | {"explain": True})
    if response["code"] != 0:
        raise CallFailed(f"entities/search: error {response['code']}: {response['message']}")
    return response["explain"]


def sealed_steps(step: dict) -> list[dict]:
    """Returns the steps of the sealed segments, at or below a step of `explain`."""
    own = [step] if step.get("segment.state") == "sealed" else []
    return own + [each for child in step.get("steps", []) for each in sealed_steps(child)]
