// Whether the server responds. api.js reports every request, and the console sends one every few seconds.

const MAX_SILENCE_MS = 5000;

let silenceTimer, lastResponseMs = Date.now();

/** The time of the last response if the server has stopped responding, or undefined. A change raises the event "outage". */
export let outageStartMs;

function setOutageStart(startMs) {
  if (startMs === outageStartMs) return;
  outageStartMs = startMs;
  dispatchEvent(new Event('outage'));
}

export const noteFailure = () => setOutageStart(lastResponseMs);

/** A frozen server accepts connections, so its requests fail only after a long timeout. */
export function noteRequest() {
  silenceTimer ??= setTimeout(noteFailure, MAX_SILENCE_MS);
}

export function noteResponse() {
  clearTimeout(silenceTimer);
  silenceTimer = undefined;
  lastResponseMs = Date.now();
  setOutageStart(undefined);
}
