package io.elanus.engine.storage.meta;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/// Extends the contract for metadata stores that retain their data when reopened.
public abstract class PersistentMetaStoreContract extends MetaStoreContract {
  @Test
  void entriesAndRevisionsSurviveReopen() {
    put("a", "1");
    put("a", "2");
    put("b", "1");
    long last = await(store.txn(Txn.delete("b"))).revision();
    KeyValue before = get("a");

    store.close();
    store = open();

    assertThat(get("a")).isEqualTo(before);
    assertThat(keys(KeyRange.ALL)).containsExactly("a");
    long next = put("c", "1").revision();
    assertThat(next).isGreaterThan(last);
    if (hasExclusiveRevisions()) {
      assertThat(next).isEqualTo(last + 1);
    }
  }
}
