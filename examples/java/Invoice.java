import java.util.Map;
import java.util.Scanner;

/**
 * Invoice edits or sends a customer's invoice. It needs Java 17, conch in PATH, and a peer:
 *
 * <pre>
 * javac -d classes Conch.java Invoice.java
 * java -cp classes Invoice edit            # saves each line of its input, under the customer's lock
 * java -cp classes Invoice send 2027-01    # sends that month's invoice, once for the whole cluster
 * </pre>
 */
public final class Invoice {
    private static final String CUSTOMER = "m\u00fcller";

    public static void main(String[] args) throws Exception {
        try (var conch = new Conch("invoice")) {
            if (args.length == 1 && args[0].equals("edit")) {
                edit(conch);
            } else if (args.length == 2 && args[0].equals("send")) {
                send(conch, args[1]);
            } else {
                System.err.println("Usage: Invoice edit | Invoice send MONTH");
                System.exit(64);
            }
        } catch (Conch.Failure e) {
            System.err.println(e.error + ": " + e.getMessage());
            System.exit(1);
        }
    }

    private static void edit(Conch conch) throws Exception {
        conch.withLock(Map.of("lock", CUSTOMER, "wait", "2s"), hold -> {
            System.out.println("editing");
            var input = new Scanner(System.in);
            while (input.hasNextLine()) {
                String item = input.nextLine();
                hold.check();
                System.out.println("saved " + item); // A real program gives hold.token to its database.
            }
        });
    }

    private static void send(Conch conch, String month) throws Exception {
        try {
            conch.withLock(Map.of("lock", "invoices/" + CUSTOMER, "once", month), hold -> {
                hold.check();
                System.out.println("sent");
            });
        } catch (Conch.Failure e) {
            if (!e.error.equals("DONE")) throw e;
            System.out.println("already sent");
        }
    }
}
