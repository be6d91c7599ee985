package io.elanus.it.support;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/// Races updates by filter against each other, and against array appends and deletes.
public final class UpdateRace {
  public static final String NAME = "race";

  private static final int ROWS = 300;
  private static final int ROUNDS = 8;
  private static final List<String> OWNERS = List.of("a", "b");

  private final RestClient rest;

  public UpdateRace(RestClient rest) {
    this.rest = rest;
  }

  /// In each round, two clients claim the same rows. Each row must be claimed exactly once, keep
  /// all that a third client has appended, and stay deleted if that client deleted it.
  public void run() throws Exception {
    post(
        "collections/create",
        """
        'params':{'consistencyLevel':'Strong','shardsNum':3},
        'indexParams':[{'fieldName':'v','indexType':'FLAT','metricType':'L2'}],
        'schema':{'enableDynamicField':true,'fields':[
         {'fieldName':'id','dataType':'Int64','isPrimary':true},
         {'fieldName':'v','dataType':'FloatVector','elementTypeParams':{'dim':2}},
         {'fieldName':'round','dataType':'Int64'},
         {'fieldName':'log','dataType':'Array','elementDataType':'Int64',
          'elementTypeParams':{'max_capacity':99}}]}
        """);
    rest.awaitLoaded(NAME);
    post("entities/insert", rows(0, "{'id':%d,'v':[%<d,0],'round':0,'log':[]}"));
    try (ExecutorService clients = Executors.newVirtualThreadPerTaskExecutor()) {
      for (int round = 0; round < ROUNDS; round++) {
        List<Future<Long>> claims = new ArrayList<>();
        for (String owner : OWNERS) {
          claims.add(clients.submit(claim(round, owner)));
        }
        post(
            "entities/upsert",
            rows(round, "{'id':%d,'log':[1]}")
                + ",'fieldOps':[{'fieldName':'log','op':'ARRAY_APPEND'}]");
        post("entities/delete", "'filter':'id == %d'".formatted(round));
        check(round, claims.getFirst().get(), claims.getLast().get());
      }
    }
  }

  private Callable<Long> claim(int round, String owner) {
    String members =
        "'filter':'round == %d','data':{'round':%d,'%s':%1$d}".formatted(round, round + 1, owner);
    return () -> post("entities/update", members).getAsJsonObject().get("updateCount").getAsLong();
  }

  private void check(int round, long first, long second) {
    List<JsonObject> rows =
        post("entities/query", "'filter':'id >= 0','outputFields':['*'],'limit':1000")
            .getAsJsonArray()
            .asList()
            .stream()
            .map(JsonElement::getAsJsonObject)
            .toList();
    assertThat(rows).hasSize(ROWS - round - 1);
    for (JsonObject row : rows) {
      assertThat(row.get("round").getAsInt()).isEqualTo(round + 1);
      assertThat(row.getAsJsonArray("v").get(0).getAsInt()).isEqualTo(row.get("id").getAsInt());
      assertThat(row.get("log").toString().chars().filter(c -> c == '1')).hasSize(round + 1);
      assertThat(
              OWNERS.stream().filter(owner -> row.has(owner) && row.get(owner).getAsInt() == round))
          .as("the owners of %s", row)
          .hasSize(1);
    }
    // The deleted row may have been claimed before.
    assertThat(first + second - rows.size()).isBetween(0L, 1L);
  }

  private static String rows(int firstId, String format) {
    return IntStream.range(firstId, ROWS)
        .mapToObj(id -> format.formatted(id))
        .collect(Collectors.joining(",", "'data':[", "]"));
  }

  private JsonElement post(String route, String members) {
    return rest.postOk(route, "{'collectionName':'%s',%s}".formatted(NAME, members));
  }
}
