import java.io.DataInputStream;
import java.io.File;
import java.io.InputStream;
import java.io.PrintStream;
import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Runs client commands one after the other, for command_host.py.
///
/// A request on stdin is its length and then NUL-separated strings: the files for stdout and
/// stderr, the value of `ELANUS_TOKEN`, and the command line. The response is the exit status, as
/// one byte on stdout.
final class CommandHost {
  private CommandHost() {}

  /// The arguments are the end of the launcher's command: `-cp CLASS_PATH MAIN_CLASS COMMAND`.
  public static void main(String[] args) throws Exception {
    List<URL> jars = new ArrayList<>();
    for (String jar : args[1].split(File.pathSeparator)) {
      jars.add(new File(jar).toURI().toURL());
    }
    ClassLoader loader =
        new URLClassLoader(jars.toArray(URL[]::new), ClassLoader.getPlatformClassLoader());
    Thread.currentThread().setContextClassLoader(loader);
    System.setProperty("java.class.path", args[1]);
    Method run = loader.loadClass(args[2]).getDeclaredMethod("run", List.class, Map.class);
    run.setAccessible(true);

    DataInputStream requests = new DataInputStream(System.in);
    PrintStream responses = System.out;
    System.setIn(InputStream.nullInputStream());
    while (true) {
      String request = new String(requests.readNBytes(requests.readInt()), StandardCharsets.UTF_8);
      List<String> words = List.of(request.split("\0", -1));
      Map<String, String> environment = new HashMap<>(System.getenv());
      environment.put("ELANUS_TOKEN", words.get(2));
      int status;
      try (PrintStream out = new PrintStream(words.get(0), StandardCharsets.UTF_8);
          PrintStream err = new PrintStream(words.get(1), StandardCharsets.UTF_8)) {
        System.setOut(out);
        System.setErr(err);
        try {
          status = (int) run.invoke(null, words.subList(3, words.size()), environment);
        } catch (ReflectiveOperationException e) {
          e.printStackTrace();
          status = 1;
        }
      }
      responses.write(status);
      responses.flush();
    }
  }
}
