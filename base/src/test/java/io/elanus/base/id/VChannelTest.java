package io.elanus.base.id;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/// Tests the naming scheme of virtual channels.
class VChannelTest {
  private final PChannel pchannel = PChannel.of("by-dev-rootcoord-dml", 3);

  @Test
  void derivesPChannelFromShardChannel() {
    VChannel channel = VChannel.of(pchannel, new CollectionId(451), 1);

    assertThat(channel.name()).isEqualTo("by-dev-rootcoord-dml_3_451v1");
    assertThat(channel.pchannel()).isEqualTo(pchannel);
  }

  @Test
  void derivesPChannelFromControlChannel() {
    assertThat(pchannel.controlChannel().pchannel()).isEqualTo(pchannel);
    assertThat(pchannel.controlChannel().isControlChannel()).isTrue();
  }

  @Test
  void derivesPChannelFromBareName() {
    assertThat(new VChannel(pchannel.name()).pchannel()).isEqualTo(pchannel);
  }
}
