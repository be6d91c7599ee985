import com.sun.jdi.Bootstrap;
import com.sun.jdi.Method;
import com.sun.jdi.StringReference;
import com.sun.jdi.ThreadReference;
import com.sun.jdi.VirtualMachine;
import com.sun.jdi.event.BreakpointEvent;
import com.sun.jdi.event.EventSet;
import com.sun.jdi.request.BreakpointRequest;
import com.sun.jdi.request.EventRequest;

/// A debugger that blocks one thread or event loop of a server until it is killed. The arguments
/// are the JDWP port and a regular expression for the name.
public final class BlockLoop {
  public static void main(String[] args) throws Exception {
    VirtualMachine server = attach(args[0]);
    ThreadReference thread =
        server.allThreads().stream()
            .filter(each -> each.name().matches(args[1]))
            .findFirst()
            .orElse(null);
    if (thread == null) {
      blockNextTask(server, args[1]);
    } else {
      thread.suspend();
    }
    System.out.println("blocked");
    while (true) {
      server.eventQueue().remove().resume(); // Other threads may have hit the breakpoint too.
    }
  }

  private static VirtualMachine attach(String port) throws Exception {
    var connector =
        Bootstrap.virtualMachineManager().attachingConnectors().stream()
            .filter(each -> each.name().equals("com.sun.jdi.SocketAttach"))
            .findFirst()
            .orElseThrow();
    var arguments = connector.defaultArguments();
    arguments.get("hostname").setValue("127.0.0.1");
    arguments.get("port").setValue(port);
    return connector.attach(arguments);
  }

  /// Event loops share their threads, so this waits until one of them runs a task of the loop.
  private static void blockNextTask(VirtualMachine server, String loop) throws Exception {
    Method runTask =
        server
            .classesByName("io.elanus.base.loop.MailboxLoop")
            .get(0)
            .methodsByName("runReporting")
            .get(0);
    BreakpointRequest request =
        server.eventRequestManager().createBreakpointRequest(runTask.location());
    request.setSuspendPolicy(EventRequest.SUSPEND_EVENT_THREAD);
    request.enable();
    while (true) {
      EventSet events = server.eventQueue().remove();
      if (events.eventIterator().next() instanceof BreakpointEvent hit
          && hit.thread().frame(0).getArgumentValues().get(0) instanceof StringReference name
          && name.value().matches(loop)) {
        request.disable();
        return;
      }
      events.resume();
    }
  }
}
