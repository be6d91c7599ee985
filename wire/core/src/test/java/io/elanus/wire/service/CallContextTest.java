package io.elanus.wire.service;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.elanus.base.id.VChannel;
import io.elanus.base.trace.Span;
import io.elanus.base.trace.Tracer;
import io.elanus.wire.message.MessageHeader;
import java.lang.management.ManagementFactory;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests that tracing allocates nothing when it is disabled.
final class CallContextTest {
  private static final CallContext CONTEXT = CallContext.background("test");
  private static final MessageHeader HEADER = MessageHeader.of(new VChannel("p_0_1v0"));
  private static final CompletableFuture<String> RESPONSE =
      CompletableFuture.completedFuture("done");

  /// Performs the tracing calls that a request makes on its way through the roles.
  private static boolean propagateTrace() {
    Span span = CONTEXT.span().child("step").with("vchannel", "v").with("tick", 1L << 60);
    CallContext inner = CONTEXT.withSpan(span);
    MessageHeader header = HEADER.withTraceContext(inner.span());
    span.end();
    return span.endAfter(RESPONSE).isDone()
        && header.resumeTrace(Tracer.NONE).traceparent().isEmpty();
  }

  @Test
  void untracedCallAllocatesNothing() {
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    boolean passed = propagateTrace();
    long before = threads.getCurrentThreadAllocatedBytes();

    for (int i = 0; i < 100_000; i++) {
      passed &= propagateTrace();
    }

    long allocated = threads.getCurrentThreadAllocatedBytes() - before;
    assertThat(passed).isTrue();
    // The measurement itself allocates a little; a call must not allocate a single byte.
    assertThat(allocated).isLessThan(100_000);
  }
}
