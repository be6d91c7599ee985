import java.net.URL;
import java.net.URLClassLoader;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/// Lets all compilations in one JVM share the classes of javac's plugins. Otherwise, the JVM loads
/// and JIT-compiles Error Prone anew for each of them, which takes longer than the analysis.
///
/// The profile `analysis` names this class in `-XDprocloader`, and the stage `analysis` puts it on
/// the boot class path. If javac does not find it, it uses an ordinary class loader.
///
/// Thread-safe.
public final class SharedPluginLoader extends ClassLoader {
  private static final Map<String, ClassLoader> LOADERS = new ConcurrentHashMap<>();

  /// Called by javac with the processor path and its own class loader.
  public SharedPluginLoader(URL[] path, ClassLoader parent) {
    super(LOADERS.computeIfAbsent(Arrays.toString(path), _ -> new URLClassLoader(path, parent)));
  }
}
