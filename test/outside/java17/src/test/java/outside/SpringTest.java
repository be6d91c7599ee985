package outside;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.elanus.process.ElanusProcess;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.BeansException;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;

@EnableAutoConfiguration
class SpringTest {
  @Test
  void serverRunsFromItsInjectionUntilTheContextCloses(@TempDir Path parent) {
    Path directory = parent.resolve("data");
    try (var context = SpringApplication.run(SpringTest.class, "--elanus.directory=" + directory)) {
      assertEquals(0, ProcessHandle.current().children().count());
      assertTrue(context.getBean(ElanusProcess.class).uri().startsWith("http://127.0.0.1:"));
      assertTrue(context.getBean(ElanusProcess.class).token().startsWith("root:"));
      assertTrue(Files.isDirectory(directory));
    }
    assertEquals(0, ProcessHandle.current().children().count());

    try (var context =
        SpringApplication.run(
            SpringTest.class, "--elanus.directory=", "--elanus.settings.proxy.maxDimension=many")) {
      String message =
          assertThrows(BeansException.class, () -> context.getBean(ElanusProcess.class))
              .getMessage();
      assertTrue(message.contains("proxy.maxDimension"), message);
    }
  }
}
