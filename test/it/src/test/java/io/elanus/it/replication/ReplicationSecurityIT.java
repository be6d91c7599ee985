package io.elanus.it.replication;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.server.rpc.ReplicationTlsConfig;
import io.elanus.testkit.Certificates;
import io.elanus.testkit.Certificates.Pair;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.ReplicateHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.proto.common.MessageID;
import io.elanus.wire.proto.milvus.CreateCredentialRequest;
import io.elanus.wire.proto.milvus.GetReplicateConfigurationRequest;
import io.elanus.wire.proto.milvus.GetReplicateInfoRequest;
import io.elanus.wire.proto.milvus.GetVersionRequest;
import io.elanus.wire.proto.milvus.OperateUserRoleRequest;
import io.elanus.wire.service.ReplicationCodec;
import io.elanus.wire.service.ReplicationRequest.ChangeTopology;
import io.elanus.wire.service.ReplicationRequest.Describe;
import io.elanus.wire.service.ReplicationRequest.Replicate;
import io.elanus.wire.service.ReplicationRequest.Resync;
import io.elanus.wire.service.StreamingService.LogEntry;
import io.elanus.wire.service.StreamingService.ReplicateEntries;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests replication between clusters with authorization or TLS.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("full")
class ReplicationSecurityIT {
  private static final MessageID OLDEST = MessageID.newBuilder().setId("-1").build();

  @TempDir Path directory;

  /// Starts a cluster whose root password is its id followed by `-secret`.
  private static Site secured(String id) {
    return secured(id, id + "-secret");
  }

  private static Site secured(String id, String password) {
    Site site =
        new Site(
            id,
            /* directory= */ null,
            Map.of(
                "common.security.authorizationEnabled",
                "true",
                "common.security.defaultRootPassword",
                password));
    site.useToken("root:" + password);
    return site;
  }

  /// Creates the user `ann` without roles on `east`.
  private static void createAnn(Site east) {
    String password = Base64.getEncoder().encodeToString("ann-secret".getBytes(UTF_8));
    assertThat(
            east.stub("root:east-secret")
                .createCredential(
                    CreateCredentialRequest.newBuilder()
                        .setUsername("ann")
                        .setPassword(password)
                        .build())
                .getReason())
        .isEmpty();
  }

  @Test
  void replicationRequiresTheAdminRole() {
    try (Site east = secured("east")) {
      createAnn(east);
      PChannel pchannel = east.cluster().pchannels().getFirst();
      ReplicateConfig alone = new ReplicateConfig(List.of(east.cluster()), List.of());
      WalMessage flush = WalMessage.of(pchannel.controlChannel(), new Message.FlushAll());
      ReplicateHeader source =
          new ReplicateHeader(
              "west",
              flush.vchannel(),
              MessageId.NONE,
              MessageId.NONE,
              new HybridTs(1),
              HybridTs.ZERO,
              /* epoch= */ 1);
      Replicate batch =
          new Replicate(
              new ReplicateEntries(
                  pchannel,
                  List.of(
                      new LogEntry(
                          MessageId.NONE,
                          MessageId.NONE,
                          List.of(flush.withHeader(flush.header().withReplicate(source)))))));
      List<Runnable> calls =
          List.of(
              east::status,
              () -> east.update(alone),
              () -> east.call(new ChangeTopology(alone.withoutTokens(), alone)),
              () -> east.dump(pchannel, OLDEST),
              () ->
                  east.stub("ann:ann-secret")
                      .getReplicateInfo(
                          GetReplicateInfoRequest.newBuilder()
                              .setTargetPchannel(pchannel.name())
                              .build()));

      east.useToken("ann:ann-secret");
      calls.forEach(call -> assertThatThrownBy(call::run).hasMessageContaining("permission deny"));
      assertThatThrownBy(() -> east.call(batch)).hasMessageContaining("permission deny");

      assertThat(
              east.stub("root:east-secret")
                  .operateUserRole(
                      OperateUserRoleRequest.newBuilder()
                          .setUsername("ann")
                          .setRoleName("admin")
                          .build())
                  .getReason())
          .isEmpty();
      calls.forEach(Runnable::run);
      assertThatThrownBy(() -> east.call(batch))
          .hasMessageContaining("does not replicate cluster west");

      east.useToken("");
      assertThatThrownBy(east::status)
          .hasMessageContaining("requires the token of an administrator");
    }
  }

  @Test
  void secondaryWithAnotherRootPasswordTakesOverThePrimarysUsers() {
    try (Site east = secured("east");
        Site west = secured("west")) {
      east.add(west);
      createAnn(east);
      east.assertAgreesWith(west);

      assertThatThrownBy(west::status)
          .hasMessageContaining("requires the token of an administrator");
      west.useToken("root:east-secret");
      assertThat(
              west.stub("ann:ann-secret")
                  .getVersion(GetVersionRequest.getDefaultInstance())
                  .getVersion())
          .isNotEmpty();
      east.switchOverTo(west);
      west.assertAgreesWith(east);
    }
  }

  @Test
  void credentialsAppearInNoDumpStatusOrError() {
    try (Site east = secured("east");
        Site west = secured("west")) {
      west.useToken("root:wrong-secret");
      assertThatThrownBy(() -> east.update(east.topologyWith(west.cluster())))
          .hasMessageContaining("requires the token of an administrator")
          .hasMessageNotContaining("-secret");
      west.useToken("root:west-secret");
      east.add(west);
      createAnn(east);
      east.assertAgreesWith(west);
      west.useToken("root:east-secret");

      for (Site site : List.of(east, west)) {
        List<WalMessage> dumped = site.dump(site.cluster().pchannels().getFirst(), OLDEST);
        assertThat(dumped)
            .extracting(WalMessage::body)
            .hasAtLeastOneElementOfType(Message.AlterReplicateConfig.class)
            .hasAtLeastOneElementOfType(Message.AlterAccess.class);
        for (WalMessage message : dumped) {
          // "$2" starts a bcrypt hash.
          assertThat(new String(MessageCodec.encode(message), UTF_8))
              .doesNotContain("-secret", "\"$2");
        }
        site.admin(admin -> admin.status(/* json= */ true));
        assertThat(site.output()).contains(west.uri()).doesNotContain("-secret");
        assertThat(new String(ReplicationCodec.encode(site.call(new Describe())), UTF_8))
            .doesNotContain("-secret");
        assertThat(
                site.stub("root:east-secret")
                    .getReplicateConfiguration(
                        GetReplicateConfigurationRequest.getDefaultInstance())
                    .toString())
            .contains(west.uri())
            .doesNotContain("-secret");
      }
    }
  }

  @Test
  void linkUsesTlsOnlyWithATrustedCertificate() {
    Certificates certificates = new Certificates(directory);
    Pair server = certificates.issue("server", "EC");
    String authority = certificates.authority().toString();
    try (Site west =
            new Site(
                "west",
                /* directory= */ null,
                Map.of(
                    "common.security.tlsMode",
                    "1",
                    "tls.serverPemPath",
                    server.certificate().toString(),
                    "tls.serverKeyPath",
                    server.key().toString()));
        Site distrustful = Site.inMemory("north");
        Site east =
            new Site(
                "east",
                /* directory= */ null,
                Map.of("elanus.replication.tls.caPemPath", authority))) {
      assertThat(west.uri()).startsWith("https://");
      assertThatThrownBy(() -> distrustful.update(distrustful.topologyWith(west.cluster())))
          .hasMessageContaining("certification path");

      east.useTls(new ReplicationTlsConfig(authority, "", ""));
      east.add(west);
      east.create("a", 2);
      east.insert("a", 1, 2);

      assertThat(east.assertAgreesWith(west).rows()).isEqualTo(2);
    }
  }

  @Test
  void linkPresentsItsClientCertificateForMutualTls() {
    Certificates certificates = new Certificates(directory);
    Pair server = certificates.issue("server", "EC");
    Pair client = certificates.issue("client", "EC");
    ReplicationTlsConfig tls =
        new ReplicationTlsConfig(
            certificates.authority().toString(),
            client.certificate().toString(),
            client.key().toString());
    Map<String, String> serverSettings =
        Map.of(
            "common.security.tlsMode", "2",
            "tls.caPemPath", tls.authorities(),
            "tls.serverPemPath", server.certificate().toString(),
            "tls.serverKeyPath", server.key().toString());
    Map<String, String> linkSettings =
        Map.of(
            "elanus.replication.tls.caPemPath", tls.authorities(),
            "elanus.replication.tls.clientPemPath", tls.certificate(),
            "elanus.replication.tls.clientKeyPath", tls.key());
    try (Site west = new Site("west", /* directory= */ null, serverSettings);
        Site anonymous =
            new Site(
                "north",
                /* directory= */ null,
                Map.of("elanus.replication.tls.caPemPath", tls.authorities()));
        Site east = new Site("east", /* directory= */ null, linkSettings)) {
      assertThatThrownBy(() -> anonymous.update(anonymous.topologyWith(west.cluster())))
          .hasMessageContaining("cannot reach " + west.uri());

      east.useTls(tls);
      east.add(west);
      east.create("a", 2);
      east.insert("a", 1, 2);

      assertThat(east.assertAgreesWith(west).rows()).isEqualTo(2);
    }
  }

  @Test
  void resyncPlanSendsNoTokenToAnUnconfirmedTarget() {
    try (Site east = secured("east");
        Site stranger = secured("west", "east-secret")) {
      // The stranger would accept east's own token, if east tried it.
      Cluster target = Site.cluster("west", stranger.uri(), Site.CHANNELS);
      Resync plan =
          new Resync(
              east.topologyWith(target), target.id(), /* apply= */ false, /* force= */ false);

      assertThatThrownBy(() -> east.call(plan))
          .hasMessageContaining(stranger.uri() + " requires the token of an administrator");
    }
  }
}
