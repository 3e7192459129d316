import java.util.Map;

/** Probe does what Invoice does not: it blocks, or it fails in a job. */
public final class Probe {
    public static void main(String[] args) throws Exception {
        try (var conch = new Conch("probe")) {
            if (args[0].equals("block")) {
                conch.withLock(Map.of("lock", "block"), hold -> {
                    System.out.println(ProcessHandle.current().children().findAny().orElseThrow().pid());
                    try {
                        Thread.sleep(Long.MAX_VALUE);
                    } finally {
                        System.out.println("stopped");
                    }
                });
            } else {
                conch.withLock(Map.of("lock", "fail", "once", "\"\\\u00fc\ud83d\ude00"), hold -> {
                    throw new IllegalStateException("the work has failed");
                });
            }
        } catch (Conch.Failure e) {
            System.out.println(e.error);
            e.getMessage().codePoints().forEach(c -> System.out.printf(c < 128 ? "%c" : "<%x>", c));
        }
    }
}
