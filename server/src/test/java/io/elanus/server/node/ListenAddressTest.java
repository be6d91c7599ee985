package io.elanus.server.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.server.config.StartupException;
import java.net.BindException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ListenAddressTest {
  private static ListenAddress on(String host) {
    return new ListenAddress("test", host, /* port= */ 0, "--port", "--bind");
  }

  @ParameterizedTest
  @CsvSource({
    "127.0.0.1, 10.0.0.1, true",
    "10.0.0.1, 10.0.0.1, true",
    "10.0.0.1, 0.0.0.0, true",
    "0.0.0.0, 0.0.0.0, true",
    "0.0.0.0, 127.0.0.1, false",
    "0.0.0.0, 10.0.0.1, false",
    "192.0.2.1, 10.0.0.1, false"
  })
  void isWithinAnAddressOnlyIfItOpensNoOtherInterface(String host, String other, boolean expected)
      throws StartupException {
    assertThat(on(host).isWithin(on(other))).isEqualTo(expected);
  }

  @ParameterizedTest
  @ValueSource(strings = {"Cannot assign requested address", "Can't assign requested address"})
  void recognizesForeignAddressOnLinuxAndMacOs(String message) {
    assertThat(on("192.0.2.1").bindFailure(new BindException(message)))
        .hasMessageContaining("not an address of this machine");
  }

  @ParameterizedTest
  @CsvSource({"localhost, http://localhost:80", "::1, http://[::1]:80", "[::1], http://[::1]:80"})
  void uriHasAnIpv6AddressInBrackets(String host, String expected) {
    assertThat(ListenAddress.uri(/* tls= */ false, host, /* port= */ 80)).isEqualTo(expected);
  }
}
