package io.elanus.engine.storage.meta;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import org.junit.jupiter.api.Test;

/// Tests fault injection, and that the decorator otherwise satisfies the store contract.
class FaultyMetaStoreTest extends MetaStoreContract {
  private final DbException failure =
      DbException.withMessagePrefix(ErrorCode.IO_FAILED, "injected");
  private final FaultyMetaStore meta =
      new FaultyMetaStore(new MemoryMetaStore(threads.clock(), threads.timers()));

  @Override
  protected MetaStore open() {
    return new FaultyMetaStore(new MemoryMetaStore(threads.clock(), threads.timers()));
  }

  @Test
  void failedTransactionChangesNothing() {
    meta.failNext(1, failure);

    assertThatThrownBy(() -> threads.await(meta.txn(Txn.put("a", new byte[1])))).isSameAs(failure);
    assertThat(meta.get("a").join()).isEmpty();
    assertThat(meta.txn(Txn.put("b", new byte[1]))).isCompleted();
    assertThat(meta.txnCount()).isEqualTo(2);
  }

  @Test
  void transactionOfUnknownOutcomeIsApplied() {
    meta.failNextAfterApply(1, failure);

    assertThatThrownBy(() -> threads.await(meta.txn(Txn.put("a", new byte[1])))).isSameAs(failure);
    assertThat(meta.get("a").join()).isPresent();
  }

  @Test
  void heldTransactionsAreAppliedOnRelease() {
    meta.hold();
    var future = meta.txn(Txn.put("a", new byte[1]));

    assertThat(future).isNotDone();
    assertThat(meta.get("a").join()).isEmpty();
    meta.release();
    assertThat(future).isCompleted();
    assertThat(meta.get("a").join()).isPresent();
  }
}
