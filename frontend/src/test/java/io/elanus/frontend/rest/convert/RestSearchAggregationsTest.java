package io.elanus.frontend.rest.convert;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.role.proxy.api.BucketRequest;
import io.elanus.wire.service.CallContext;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests the parsing of `searchAggregation`.
class RestSearchAggregationsTest {
  private static @Nullable BucketRequest read(String body) {
    return RestSearchAggregations.read(
        new RestCall(
            RestJson.JSON.readTree(body.replace('\'', '"')),
            "default",
            /* int64AsNumber= */ false,
            /* user= */ "",
            CallContext.background("test")));
  }

  @Test
  void parsesNestedAggregation() {
    BucketRequest outer =
        read(
            "{'searchAggregation':{'fields':[' a '],'size':2,'metrics':{'n':{'op':'count',"
                + "'fieldName':'*'}},'order':[{'key':'n','direction':'desc'}],"
                + "'subAggregation':{'fields':['b'],'size':1,'topHits':{'size':3}}}}");

    assertThat(outer)
        .isEqualTo(
            new BucketRequest(
                List.of("a"),
                /* size= */ 2,
                /* searchSize= */ 0,
                Map.of("n", new BucketRequest.Metric("count", "*")),
                List.of(new BucketRequest.Order("n", "desc", /* nullsFirst= */ false)),
                /* hits= */ null,
                new BucketRequest(
                    List.of("b"),
                    /* size= */ 1,
                    /* searchSize= */ 0,
                    Map.of(),
                    List.of(),
                    new BucketRequest.Hits(3, List.of()),
                    /* subAggregation= */ null)));
    assertThat(read("{'limit':3}")).isNull();
  }

  @Test
  void rejectsIncompatibleOptions() {
    String buckets = "'searchAggregation':{'fields':['a'],'size':2}";

    assertThatThrownBy(() -> read("{'ids':[1]," + buckets + "}"))
        .hasMessageStartingWith("ids and searchAggregation");
    assertThatThrownBy(() -> read("{'offset':1," + buckets + "}"))
        .hasMessageStartingWith("offset is not supported");
    assertThatThrownBy(() -> read("{'searchParams':{'params':{'offset':1}}," + buckets + "}"))
        .hasMessageStartingWith("searchParams.offset is not supported");
    assertThatThrownBy(() -> read("{'searchAggregation':{'fields':['a'],'size':0}}"))
        .hasMessageStartingWith("searchAggregation.size must be positive");
  }
}
