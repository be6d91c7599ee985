// A worker that projects vectors to two dimensions with UMAP, which takes seconds. It responds with an [x, y] for each vector.

importScripts('/webui/lib/umap-js.min.js');

const NEIGHBORS = 15, EPOCHS = 250;

/** Returns the generator of Park and Miller. With a fixed seed, the same vectors always give the same map. */
function seededRandom() {
  let state = 1;
  return () => (state = state * 48271 % 2147483647) / 2147483647;
}

function normalize(vector) {
  const length = Math.sqrt(vector.reduce((sum, value) => sum + value * value, 0)) || 1;
  return vector.map(value => value / length);
}

onmessage = ({data: {vectors, isAngular}}) => {
  const points = isAngular ? vectors.map(normalize) : vectors;
  // Two dimensions need no projection, and UMAP needs more rows than neighbors.
  if (points[0].length <= 2) return postMessage(points.map(([x, y = 0]) => [x, y]));
  if (points.length <= 2) return postMessage(points.map((_, i) => [i, 0]));
  const options = {nNeighbors: Math.min(NEIGHBORS, points.length - 1), nEpochs: EPOCHS, minDist: 0.3, random: seededRandom()};
  return postMessage(new UMAP.UMAP(options).fit(points));
};
