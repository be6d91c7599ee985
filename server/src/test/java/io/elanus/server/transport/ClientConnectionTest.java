package io.elanus.server.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.memory.MemoryBudget;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/// Tests how a port divides its connections, and what each of them may hold.
class ClientConnectionTest {
  private static final int MAX_CONNECTIONS = 32;

  /// The network pool is guaranteed a fifth of the off-heap memory.
  private final ConnectionLimiter limiter =
      new ConnectionLimiter(
          new MemoryBudget(1 << 20, 5L * MAX_CONNECTIONS * ConnectionLimiter.CONNECTION_BYTES),
          /* tls= */ false);

  private ClientConnection connect(String address) {
    EmbeddedChannel channel =
        new EmbeddedChannel() {
          @Override
          protected SocketAddress remoteAddress0() {
            return new InetSocketAddress(InetAddress.ofLiteral(address), 1);
          }
        };
    channel.freezeTime();
    return limiter.admit(channel);
  }

  /// Opens connections that authenticate as `user`, unless that is empty.
  private List<ClientConnection> connect(int count, String address, String user) {
    List<ClientConnection> connections = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      connections.add(connect(address));
      if (!user.isEmpty()) {
        connections.getLast().identify(user);
      }
    }
    return connections;
  }

  private static boolean isOpenAfter(ClientConnection connection, Duration time) {
    EmbeddedChannel channel = (EmbeddedChannel) connection.channel();
    channel.advanceTimeBy(time.toNanos(), TimeUnit.NANOSECONDS);
    channel.runPendingTasks();
    return channel.isOpen();
  }

  private static long countOpen(List<ClientConnection> connections) {
    return connections.stream().filter(each -> isOpenAfter(each, Duration.ZERO)).count();
  }

  /// Leaves all further output in the channel, as a full socket does.
  static void stopReading(EmbeddedChannel channel) {
    channel
        .pipeline()
        .addFirst(
            new ChannelOutboundHandlerAdapter() {
              @Override
              public void flush(ChannelHandlerContext context) {}
            });
  }

  @Test
  void anonymousFloodEvictsOnlyItsOwnConnections() {
    List<ClientConnection> application = connect(20, "10.0.0.1", "ann");
    List<ClientConnection> healthChecker = connect(1, "10.0.0.2", "");
    List<ClientConnection> flood = connect(100, "10.0.0.1", "");

    assertThat(countOpen(application)).isEqualTo(20);
    assertThat(countOpen(healthChecker)).isEqualTo(1);
    assertThat(countOpen(flood)).isEqualTo(11);
  }

  @Test
  void loneUserTakesAllConnectionsAndYieldsHalfToAnother() {
    List<ClientConnection> first = connect(MAX_CONNECTIONS, "10.0.0.1", "ann");
    assertThat(countOpen(first)).isEqualTo(MAX_CONNECTIONS);

    List<ClientConnection> second = connect(15, "10.0.0.1", "bob");
    connect(100, "10.0.0.1", "ann");

    assertThat(countOpen(second)).isEqualTo(15);
  }

  @Test
  void closesOnlyUnusedAnonymousConnections() {
    ClientConnection silent = connect("10.0.0.1");
    ClientConnection identified = connect(1, "10.0.0.1", "ann").getFirst();
    ClientConnection healthChecker = connect("10.0.0.1");
    healthChecker.onRequestOpened();
    healthChecker.onRequestClosed();

    assertThat(isOpenAfter(silent, ClientConnection.FIRST_REQUEST_TIMEOUT)).isFalse();
    assertThat(isOpenAfter(identified, Duration.ofDays(1))).isTrue();
    assertThat(isOpenAfter(healthChecker, ClientConnection.FIRST_REQUEST_TIMEOUT)).isTrue();
    assertThat(isOpenAfter(healthChecker, ClientConnection.ANONYMOUS_IDLE_TIMEOUT)).isFalse();
  }

  @Test
  void pendingLoginsOutlastTheirConnectionAndLimitOnlyTheirAddress() {
    CompletableFuture<Void> check = new CompletableFuture<>();
    ClientConnection guesser = connect("10.0.0.1");
    while (guesser.mayLogIn()) {
      guesser.reserveLogin(8192, check);
    }
    guesser.abort();

    assertThat(connect("10.0.0.1").mayLogIn()).isFalse();
    assertThat(connect("10.0.0.2").mayLogIn()).isTrue();
    check.complete(null);
    assertThat(connect("10.0.0.1").mayLogIn()).isTrue();
  }

  @Test
  void fullAllowanceNeitherPreventsLoginsNorClosesIdentifiedConnections() {
    limiter.allowance().open("the flood").force(limiter.allowance().limitBytes() * 3 / 2);
    assertThat(connect("10.0.0.1").mayLogIn()).isTrue();

    EmbeddedChannel user = (EmbeddedChannel) connect(1, "10.0.0.1", "ann").getFirst().channel();
    stopReading(user);
    user.writeAndFlush(Unpooled.buffer(16 * 1024).writeByte(0));
    assertThat(user.isOpen()).isTrue();
  }

  @Test
  void readsNothingMoreWhileInputWaitsForItsTurn() {
    ClientConnection connection = connect("10.0.0.1");
    EmbeddedChannel channel = (EmbeddedChannel) connection.channel();
    AtomicInteger reads = new AtomicInteger();
    channel
        .pipeline()
        .addFirst(
            new ChannelOutboundHandlerAdapter() {
              @Override
              public void read(ChannelHandlerContext context) {
                reads.incrementAndGet();
              }
            });
    connection.runInTurn(() -> channel.advanceTimeBy(1, TimeUnit.SECONDS));

    ByteBuf input = Unpooled.buffer().writeZero(1500);
    channel.pipeline().fireChannelRead(input);
    channel.pipeline().read(); // As the HTTP/2 handler does after each read.
    assertThat(channel.inboundMessages()).isEmpty();
    assertThat(reads).hasValue(0);

    channel.runPendingTasks();
    assertThat(channel.inboundMessages())
        .extracting(part -> ((ByteBuf) part).readableBytes())
        .containsExactly(1024, 476);
    assertThat(reads).hasPositiveValue();
  }

  @Test
  void closesConnectionWhoseTinyFramesPinLargeBuffers() {
    EmbeddedChannel channel = (EmbeddedChannel) connect("10.0.0.1").channel();
    stopReading(channel);

    channel.writeAndFlush(Unpooled.buffer(16 * 1024).writeByte(0));
    assertThat(limiter.allowance().reservedBytes()).isGreaterThan(16 * 1024);
    for (int i = 0; i < 200; i++) {
      channel.writeAndFlush(Unpooled.buffer(16 * 1024).writeByte(0));
    }
    channel.runPendingTasks();

    assertThat(channel.isOpen()).isFalse();
    assertThat(limiter.allowance().reservedBytes()).isZero();
  }
}
