import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.*;

/** A client that follows the six rules of docs/pipe.md. All threads of a program share one. */
public final class Conch implements AutoCloseable {
    /** Work calls {@link Hold#check} before each step. Its thread is interrupted if the lock is lost. */
    public interface Work {
        void run(Hold hold) throws Exception;
    }

    /** Failure has the name of an error, such as TAKEN, DONE or LOST. */
    public static final class Failure extends Exception {
        public final String error;

        Failure(String error, String message) {
            super(message);
            this.error = error;
        }
    }

    public static final class Hold {
        public final long token;
        private Answer deadline; // the answer that is valid for longest
        private boolean lost, ended;

        private Hold(long token, Answer deadline) {
            this.token = token;
            this.deadline = deadline;
        }

        /** Throws LOST unless the lock is still held. */
        public void check() throws Failure {
            if (!held()) throw new Failure("LOST", "the lock is lost");
        }

        private synchronized boolean held() {
            lost |= deadline.millisLeft() <= 0;
            return !lost && !ended;
        }

        private synchronized void renew(Answer keep) {
            lost |= keep.failed();
            if (held() && keep.millisLeft() > deadline.millisLeft()) deadline = keep;
            notifyAll();
        }

        private synchronized void interruptAtLoss(Thread worker) {
            try {
                while (held()) wait(Math.max(1, deadline.millisLeft()));
            } catch (InterruptedException e) {
                lost = true;
            }
            if (!ended) worker.interrupt();
        }

        /** Reports whether the lock was held until now. */
        private synchronized boolean end() {
            boolean held = held();
            ended = true;
            notifyAll();
            if (!held) Thread.interrupted(); // That interrupt was meant for the work alone.
            return held;
        }
    }

    /** Answer also has the readings of both clocks from before its request. */
    private record Answer(Map<String, String> fields, long sentNanos, long sentMillis) {
        long number(String name) {
            return Long.parseLong(fields.getOrDefault(name, "0"));
        }

        boolean failed() {
            return fields.containsKey("error");
        }

        Answer orThrow() throws Failure {
            if (failed()) throw new Failure(fields.get("error"), fields.get("message"));
            return this;
        }

        // The monotonic clock may stand still while the machine sleeps, so the time of day counts too.
        long millisLeft() {
            long monotonic = (System.nanoTime() - sentNanos) / 1_000_000;
            return number("valid") - Math.max(monotonic, System.currentTimeMillis() - sentMillis);
        }
    }

    private static final Pattern FIELD = Pattern.compile("\"(\\w+)\":(?:\"((?:[^\"\\\\]|\\\\.)*+)\"|(\\w+))");
    private static final Map<String, String> ENDED = Map.of("error", "FAILED", "message", "conch pipe has ended");

    private final Process process;
    private final PrintStream input;
    private final AtomicLong ids = new AtomicLong();
    private final Map<String, CompletableFuture<Map<String, String>>> open = new ConcurrentHashMap<>();
    private volatile boolean outputEnded;

    public Conch(String program) throws IOException {
        var command = new ProcessBuilder("conch", "pipe", "--program", program);
        process = command.redirectError(ProcessBuilder.Redirect.INHERIT).start();
        input = new PrintStream(process.getOutputStream(), true);
        background(this::readAnswers);
    }

    /** Runs work under a lock. The request has the fields of acquire. A job is done if its work returns. */
    public void withLock(Map<String, ?> request, Work work) throws Exception {
        Answer grant = call("acquire", request).orThrow();
        var of = Map.of("of", grant.number("id"));
        var hold = new Hold(grant.number("token"), grant.number("valid") > 0 ? grant : call("keep", of));
        if (!hold.held()) {
            call("cancel", of); // No work has begun, so a job gets its attempt back.
            withLock(request, work);
            return;
        }

        Thread worker = Thread.currentThread();
        background(() -> hold.interruptAtLoss(worker));
        background(() -> {
            while (hold.held()) hold.renew(call("keep", of));
        });

        var release = new HashMap<String, Object>(of);
        try {
            work.run(hold);
            hold.check();
            if (grant.fields.containsKey("key")) call("complete", of).orThrow();
        } catch (Exception | Error e) {
            release.put("failure", e.getClass().getName());
            hold.check(); // A loss explains any other failure.
            throw e;
        } finally {
            if (!hold.end()) release.put("lost", true);
            call("release", release);
        }
    }

    public void close() {
        input.close();
        process.onExit().join();
    }

    private Answer call(String op, Map<String, ?> fields) {
        String id = Long.toString(ids.incrementAndGet());
        var line = new StringJoiner(",", "{", "}").add("\"id\":" + id).add("\"op\":" + json(op));
        fields.forEach((name, value) -> line.add(json(name) + ":" + json(value)));

        var answer = new CompletableFuture<Map<String, String>>();
        open.put(id, answer);
        if (outputEnded) answer.complete(ENDED);

        long nanos = System.nanoTime(), millis = System.currentTimeMillis();
        input.println(line); // If this fails, the output ends too.
        var answered = answer.join();
        open.remove(id);
        return new Answer(answered, nanos, millis);
    }

    private void readAnswers() {
        var lines = new Scanner(process.getInputStream());
        while (lines.hasNextLine()) {
            String line = lines.nextLine();
            if (!line.endsWith("}")) break; // The command was killed while it wrote.
            var fields = new HashMap<String, String>();
            for (var field = FIELD.matcher(line); field.find();) {
                fields.put(field.group(1), field.group(2) == null ? field.group(3) : unescape(field.group(2)));
            }
            open.get(fields.get("id")).complete(fields);
        }
        outputEnded = true;
        open.values().forEach(answer -> answer.complete(ENDED));
    }

    /** Writes ASCII alone, because the default encoding depends on the locale. */
    private static String json(Object value) {
        if (value instanceof Number || value instanceof Boolean) return value.toString();
        var text = new StringBuilder("\"");
        for (char c : value.toString().toCharArray()) {
            boolean plain = c >= ' ' && c <= '~' && c != '"' && c != '\\';
            text.append(plain ? String.valueOf(c) : String.format("\\u%04x", (int) c));
        }
        return text + "\"";
    }

    private static String unescape(String text) {
        return Pattern.compile("\\\\u(....)|\\\\(.)").matcher(text).replaceAll(escape -> {
            int c = escape.group(1) != null ? Integer.parseInt(escape.group(1), 16)
                : "\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(escape.group(2)));
            return Matcher.quoteReplacement(Character.toString(c));
        });
    }

    private static void background(Runnable task) {
        var thread = new Thread(task);
        thread.setDaemon(true);
        thread.start();
    }
}
