package io.elanus.frontend.rest.route;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.testkit.TestThreads;
import java.lang.reflect.Proxy;
import org.junit.jupiter.api.Test;

class RowMembersTest {
  /// A new member belongs in [RowMembers], unless the other routes can safely ignore it.
  @Test
  void classifiesEveryMemberOfTheEntityRoutes() {
    var unused =
        (ProxyApi)
            Proxy.newProxyInstance(
                ProxyApi.class.getClassLoader(),
                new Class<?>[] {ProxyApi.class},
                (_, _, _) -> null);

    assertThat(
            RestV2Routes.create(unused, new TestThreads().clock()).stream()
                .filter(route -> route.path().startsWith("/entities/"))
                .flatMap(route -> route.members().stream())
                .filter(member -> !RowMembers.contains(member)))
        .containsOnly(
            "collectionName",
            "data",
            "annsField",
            "metricType",
            "strictGroupSize",
            "outputFields",
            "exprParams",
            "consistencyLevel",
            "guaranteeTimestamp");
  }
}
