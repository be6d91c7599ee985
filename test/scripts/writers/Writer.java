import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.milvus.v2.client.ConnectConfig;
import io.milvus.v2.client.MilvusClientV2;
import io.milvus.v2.service.vector.request.InsertReq;
import io.milvus.v2.service.vector.request.UpsertReq;
import io.milvus.v2.service.vector.request.UpsertReq.FieldPartialUpdateOp;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;

/** The Java client of lost_responses.py. */
record Writer(MilvusClientV2 client, String collection, String key, String n)
    implements Callable<Void> {
  private static final ThreadLocal<String> REQUEST_ID = new ThreadLocal<>();

  public static void main(String[] args) throws Exception {
    var client =
        new MilvusClientV2(
            ConnectConfig.builder().uri(args[0]).clientRequestId(REQUEST_ID).build());
    List<Writer> writes =
        new String(System.in.readAllBytes())
            .lines()
            .map(line -> line.split(" "))
            .map(words -> new Writer(client, words[0], words[1], words[2]))
            .toList();
    var pool = Executors.newFixedThreadPool(32);
    var results = pool.invokeAll(writes);
    pool.shutdown();
    for (var result : results) {
      result.get();
    }
    client.close();
  }

  @Override
  public Void call() throws InterruptedException {
    REQUEST_ID.set(n);
    for (int attempt = 0; ; attempt++) {
      try {
        System.out.print("written " + collection + " " + send() + " " + n + "\n");
        return null;
      } catch (RuntimeException e) {
        if (attempt == 1000) {
          throw e;
        }
        Thread.sleep(100);
      }
    }
  }

  private Object send() {
    JsonObject row = JsonParser.parseString("{tags: [" + n + "], v: [0, 1]}").getAsJsonObject();
    InsertReq insert = InsertReq.builder().collectionName(collection).data(List.of(row)).build();
    if (collection.equals("generated")) {
      return client.insert(insert).getPrimaryKeys().get(0);
    }
    row.addProperty("id", Long.parseLong(key));
    if (collection.equals("appended")) {
      FieldPartialUpdateOp append =
          FieldPartialUpdateOp.builder()
              .fieldName("tags")
              .opType(FieldPartialUpdateOp.OpType.ARRAY_APPEND)
              .build();
      client.upsert(
          UpsertReq.builder()
              .collectionName(collection)
              .data(List.of(row))
              .fieldOps(List.of(append))
              .build());
    } else {
      client.insert(insert);
    }
    return key;
  }
}
