package io.elanus.adapter.cloud;

import io.elanus.testkit.CloudEmulator;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;

class FakeGcsServerTest extends EmulatorContract {
  FakeGcsServerTest(@TempDir Path directory) throws IOException, InterruptedException {
    super(Cloud.GOOGLE, CloudEmulator.google(directory), directory);
  }
}
