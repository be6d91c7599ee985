package io.elanus.role.proxy.read;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.engine.text.token.Token;
import io.elanus.role.proxy.api.AnalyzerRequest;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.wire.service.CallContext;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests that RunAnalyzer stays within the memory budget.
///
/// The budget is 96 MiB. A few long tokens fit into it, but about a million tokens or strings do
/// not. The error names the budget's setting.
class AnalyzerTaskTest {
  private final FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));

  private List<List<Token>> tokens(List<String> texts) {
    return tokens("", texts);
  }

  private List<List<Token>> tokens(String params, List<String> texts) {
    return cluster.threads.await(
        cluster
            .proxy()
            .runAnalyzer(
                CallContext.background("test")
                    .withMemory(
                        new MemoryBudget(/* heapBytes= */ 96 << 20, /* offHeapBytes= */ 0)
                            .pool(MemoryUse.REQUESTS)
                            .open("the request")),
                new AnalyzerRequest(params, "default", "", "", List.of(), texts)));
  }

  @Test
  void rejectsInputWhoseTokensExceedMemoryBudget() {
    assertThat(tokens(List.of("a b c")).getFirst()).hasSize(3);
    assertThat(tokens(Collections.nCopies(3, "a".repeat(1 << 20)))).hasSize(3);
    assertThatThrownBy(() -> tokens(List.of("a ".repeat(1 << 20))))
        .hasMessageContaining(MemoryBudget.SETTING);
    assertThatThrownBy(() -> tokens(Collections.nCopies(3, "a ".repeat(1 << 19))))
        .hasMessageContaining(MemoryBudget.SETTING);
    assertThatThrownBy(() -> tokens(Collections.nCopies(1 << 21, "")))
        .hasMessageContaining(MemoryBudget.SETTING);
  }

  @Test
  void morphologicalTokenizerDoesNotBufferAllWords() {
    String params = "{'tokenizer':{'type':'lindera','dict_kind':'ipadic'},'filter':['cncharonly']}";

    // Buffering them would take more than the pool's limit.
    assertThat(tokens(params.replace('\'', '"'), List.of("a!".repeat(250_000))))
        .containsExactly(List.of());
  }
}
