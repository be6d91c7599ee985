// A search as a program in Python, Java and curl. Each prints the hits, and can be run as it is shown.

import * as api from '../api.js';
import {Card, html, useState} from '../ui.js';
import {coordinatesOf, decodeBase64} from '../values.js';

const TOKEN_VARIABLE = 'ELANUS_TOKEN';

// A JSON string is also a string literal of Python and Java, and so are JSON's lists and numbers of Python.
const quote = JSON.stringify;
const names = list => list.map(name => quote(name)).join(', ');
const indent = (lines, spaces) => lines.filter(Boolean).map(line => ' '.repeat(spaces) + line).join('\n');
const shellWord = text => `'${text.replaceAll("'", "'\\''")}'`;
const isSparse = vector => typeof vector === 'object' && !Array.isArray(vector);
const sparseEntries = vector => (vector.indices ? vector.indices.map((index, i) => [index, vector.values[i]]) : Object.entries(vector));

function python({uri, needsToken, route, request, typeOf, keyType}) {
  const vectorOf = (annsField, value) => {
    if (isSparse(value)) return `{${sparseEntries(value).map(([index, weight]) => `${index}: ${weight}`).join(', ')}}`;
    const format = {BinaryVector: 'bytes(%)', Int8Vector: 'numpy.array(%, "int8")'}[typeOf(annsField)];
    return format && Array.isArray(value) ? format.replace('%', quote(value)) : quote(value);
  };
  const paramsOf = ({searchParams}) => JSON.stringify(searchParams ? {params: searchParams} : {});
  const query = ({annsField, data, ids}) => (ids ? `ids=[${keyType === 'Int64' ? ids[0] : quote(ids[0])}]` : `data=[${vectorOf(annsField, data[0])}]`);
  const ranker = ({k, weights}) => (weights ? `WeightedRanker(${weights.join(', ')}, norm_score=False)` : `RRFRanker(${k})`);
  const members = route === 'entities/search'
    ? [`${query(request)},`, `anns_field=${quote(request.annsField)},`, request.filter && `filter=${quote(request.filter)},`,
      request.searchParams && `search_params=${paramsOf(request)},`]
    : ['reqs=[', ...request.search.map(each => `    pymilvus.AnnSearchRequest(${query(each)}, anns_field=${quote(each.annsField)}, param=${paramsOf(each)}, `
      + `limit=${each.limit}${each.filter ? `, expr=${quote(each.filter)}` : ''}),`), '],', `ranker=pymilvus.${ranker(request.rerank.params)},`];
  const imports = [needsToken && 'os', typeOf(request.annsField) === 'Int8Vector' && 'numpy', 'pymilvus'].filter(Boolean);
  return `${imports.map(name => `import ${name}`).join('\n')}

client = pymilvus.MilvusClient(${quote(uri)}, db_name=${quote(request.dbName)}${needsToken ? `, token=os.environ["${TOKEN_VARIABLE}"]` : ''})
results = client.${route.split('/')[1]}(
${indent([`${quote(request.collectionName)},`, ...members, `limit=${request.limit},`, `output_fields=[${names(request.outputFields)}],`,
    `consistency_level=${quote(request.consistencyLevel)},`, request.rlsPrincipal && `rls_principal=${quote(request.rlsPrincipal)},`,
    request.skipRls && 'skip_rls=True,'], 4)}
)
for hit in results[0]:
    print(hit)`;
}

function java({uri, needsToken, route, request, typeOf, keyType}) {
  const vectorOf = (annsField, value) => {
    if (typeof value === 'string') return `new EmbeddedText(${quote(value)})`;
    if (isSparse(value)) {
      return `new SparseFloatVec(new TreeMap<>(Map.ofEntries(${sparseEntries(value).map(([index, weight]) => `Map.entry(${index}L, ${weight}f)`).join(', ')})))`;
    }
    const ofBytes = {BinaryVector: 'BinaryVec', Int8Vector: 'Int8Vec'}[typeOf(annsField)];
    return ofBytes ? `new ${ofBytes}(new byte[] {${value.map(byte => (byte > 127 ? byte - 256 : byte)).join(', ')}})`
      : `new FloatVec(new float[] {${value.map(each => `${each}f`).join(', ')}})`;
  };
  const list = ({annsField, data}) => `List.of(${vectorOf(annsField, data[0])})`;
  const filter = each => (each.filter ? `.filter(${quote(each.filter)})` : '');
  // The SDK's WeightedRanker cannot turn the normalization off.
  const ranker = ({k, weights}) => (weights
    ? '.functionScore(FunctionScore.builder().addFunction(io.milvus.v2.service.collection.request.CreateCollectionReq.Function.builder()\n'
      + '            .name("weighted").functionType(io.milvus.common.clientenum.FunctionType.RERANK).param("reranker", "weighted")\n'
      + `            .param("weights", "[${weights.join(', ')}]").param("norm_score", "false").build()).build())`
    : `.ranker(io.milvus.v2.service.vector.request.ranker.RRFRanker.builder().k(${k}).build())`);
  const outputs = `(List.of(${names(request.outputFields)}))`;
  const [type, method, members] = route === 'entities/search' ? ['SearchReq', 'search', [
    request.ids ? `.ids(List.of(${keyType === 'Int64' ? `${request.ids[0]}L` : quote(request.ids[0])}))` : `.data(${list(request)})`,
    `.annsField(${quote(request.annsField)})`, filter(request), `.outputFields${outputs}`,
    request.searchParams && `.searchParams(java.util.Map.of(${names(Object.entries(request.searchParams).flat())}))`,
  ]] : ['HybridSearchReq', 'hybridSearch', [
    '.searchRequests(List.of(',
    ...request.search.map((each, i) => `    AnnSearchReq.builder().vectors(${list(each)}).vectorFieldName(${quote(each.annsField)})`
      + (each.searchParams ? `.params(${quote(JSON.stringify(each.searchParams))})` : '')
      + `${filter(each)}.limit(${each.limit}).build()${i < request.search.length - 1 ? ',' : '))'}`),
    ranker(request.rerank.params), `.outFields${outputs}`,
  ]];
  return `import io.milvus.v2.client.*;
import io.milvus.v2.common.ConsistencyLevel;
import io.milvus.v2.service.vector.request.*;
import io.milvus.v2.service.vector.request.data.*;

void main() {
  var client = new MilvusClientV2(ConnectConfig.builder()
      .uri(${quote(uri)}).dbName(${quote(request.dbName)})${needsToken ? `.token(System.getenv("${TOKEN_VARIABLE}"))` : ''}.build());
  var request = ${type}.builder()
${indent([`.collectionName(${quote(request.collectionName)})`, ...members, `.limit(${request.limit})`,
    `.consistencyLevel(ConsistencyLevel.${request.consistencyLevel.toUpperCase()})`, '.build();'], 6)}
  client.${method}(request).getSearchResults().getFirst().forEach(IO::println);
  client.close();
}`;
}

const curl = ({uri, needsToken, route, request}) => `curl -s ${shellWord(`${uri}/v2/vectordb/${route}`)} \\
${indent([needsToken && `-H "Authorization: Bearer $${TOKEN_VARIABLE}" \\`, `-d ${shellWord(`{
${Object.entries(request).filter(([, value]) => value !== '').map(([name, value]) => `    "${name}": ${quote(value)}`).join(',\n')}
  }`)}`], 2)}`;

const LANGUAGES = {
  Python: [python, 'Needs pip install pymilvus.'],
  Java: [java, 'Needs Java 25, io.milvus:milvus-sdk-java and org.slf4j:slf4j-api.'],
  curl: [curl, ''],
};

/** Returns a search with its key or Base64 vector as numbers, which is how the SDKs take them. */
function decoded(request, {fields}) {
  const field = fields.find(each => each.name === request.annsField), [query] = request.data ?? [];
  if (request.ids && fields.find(each => each.primaryKey).type === 'Int64') return {...request, ids: request.ids.map(id => id.trim().replace(/^(-?)\+?0*(?=\d)/, '$1'))};
  if (typeof query !== 'string' || field.isFunctionOutput) return request;
  return {...request, data: [field.type === 'BinaryVector' ? [...new Uint8Array(decodeBase64(query))] : coordinatesOf(field, query)]};
}

/** Shows the REST `request` to `route`, which the server has accepted. */
export function Code({session, collection, route, request}) {
  const [language, setLanguage] = useState('Python');
  const [copied, setCopied] = useState();
  const [generate, requirement] = LANGUAGES[language];
  const needsToken = session.user !== '';
  const claim = api.hasPolicies(collection) ? api.claimOf(request.dbName, collection) : {}, hasClaim = Object.keys(claim).length > 0;
  const code = generate({
    uri: api.clientUri(session), needsToken, route, request: decoded({...request, ...claim}, collection),
    typeOf: name => collection.fields.find(field => field.name === name)?.type,
    keyType: collection.fields.find(field => field.primaryKey).type,
  });
  return html`
    <${Card} title="The same search in code">
      <div class="choices">
        ${Object.keys(LANGUAGES).filter(name => !hasClaim || name !== 'Java').map(name =>
          html`<button aria-pressed=${name === language} onClick=${() => setLanguage(name)}>${name}</button>`)}
        ${navigator.clipboard && html`
          <button class="end" onClick=${() => navigator.clipboard.writeText(code).then(() => setCopied(code))}>${copied === code ? 'Copied' : 'Copy'}</button>`}
      </div>
      <pre class="code" role="region" aria-label="Code" tabindex="0">${code}</pre>
      <small>
        ${requirement} ${hasClaim && 'Row policies need pymilvus 3; the Java SDK 2.6 lacks them. '}
        ${needsToken && `Set the variable ${TOKEN_VARIABLE} to ${session.user}:PASSWORD.`}
      </small>
    <//>`;
}
