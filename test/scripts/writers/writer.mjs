// The Node.js client of lost_responses.py. This SDK does not send request ids.
import { readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { MilvusClient } from 'milvus-sdk-2';

const client = new MilvusClient({ address: process.argv[2], logLevel: 'error' });
await client.connectPromise;
const lines = readFileSync(0, 'utf8').trim().split('\n').values();

await Promise.all(Array.from({ length: 32 }, async () => {
  for (const line of lines) {
    const [collection_name, key, n] = line.split(' ');
    for (let attempt = 0; ; attempt++) {
      const response = await client.insert({ collection_name, data: [{ id: +key, tags: [+n], v: [0, 1] }] }).catch(error => error);
      if (response.status?.error_code === 'Success') break;
      if (attempt === 1000) throw response;
      await setTimeout(100);
    }
    console.log(`written ${line}`);
  }
}));
process.exit();
