package highwater.junit;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;

/** Runs a program as a child process under {@code highwater test}, which starts a cluster of its own. */
public final class Highwater {
    /** The exit codes 0, 1 and 2. */
    public enum Verdict { PASSED, VIOLATION, UNKNOWN }

    /** A verdict, and the command's report. */
    public record Result(Verdict verdict, String report) {}

    private final List<String> command;
    private final List<String> options = new ArrayList<>(List.of("test"));
    private final Map<String, String> environment = new HashMap<>();

    private Highwater(List<String> command) {
        this.command = command;
    }

    /** Tests any command. With {@code --config}, the command may be empty. */
    public static Highwater test(String... command) {
        return new Highwater(List.of(command));
    }

    /** Tests a main class, in a new JVM with the class path of this one. */
    public static Highwater test(Class<?> main, String... arguments) {
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        // The program is killed often, so it should start quickly and leave no file behind.
        var command = new ArrayList<>(List.of(java, "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", main.getName()));
        command.addAll(List.of(arguments));
        return new Highwater(command).env("CLASSPATH", System.getProperty("java.class.path"));
    }

    /** Adds {@code --reads}. */
    public Highwater reads(String topic) {
        return options("--reads", topic);
    }

    /** Adds {@code --writes}. */
    public Highwater writes(String topic) {
        return options("--writes", topic);
    }

    /** Sets {@code --expect}, such as {@code exactly-once}. */
    public Highwater expect(String guarantee) {
        return options("--expect", guarantee);
    }

    /** Adds any options of {@code highwater test}. */
    public Highwater options(String... words) {
        options.addAll(List.of(words));
        return this;
    }

    /** Sets a variable in the program's environment. */
    public Highwater env(String name, String value) {
        environment.put(name, value);
        return this;
    }

    /** Runs the test, and throws an {@link AssertionError} with the report unless the program passes. */
    public Result assertPasses() {
        Result result = run();
        if (result.verdict() != Verdict.PASSED) {
            throw new AssertionError(result.report());
        }
        System.out.println(result.report());
        return result;
    }

    /** Runs the test, whatever its verdict. Throws {@link HighwaterException} if there is none, as after a wrong option. */
    public Result run() {
        var words = new ArrayList<>(options);
        words.add("--");
        words.addAll(command);
        try {
            var builder = Binary.command(words);
            builder.environment().putAll(environment);
            Process process = builder.start();
            try {
                return await(process);
            } finally {
                // SIGTERM lets the command stop its instances.
                process.toHandle().destroy();
            }
        } catch (IOException error) {
            throw new HighwaterException("cannot run highwater test", error);
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
            throw new HighwaterException("highwater test was interrupted", error);
        }
    }

    private static Result await(Process process) throws InterruptedException {
        var report = new StringJoiner("\n");
        var progress = new StringJoiner("\n");
        Thread stdout = Binary.follow(process.inputReader(StandardCharsets.UTF_8), report::add);
        Thread stderr = Binary.follow(process.errorReader(StandardCharsets.UTF_8), line -> {
            progress.add(line);
            System.err.println(line);
        });
        int code = process.waitFor();
        stdout.join();
        stderr.join();
        if (report.length() == 0 || code >= Verdict.values().length) {
            throw new HighwaterException("highwater test exited with " + code + " and no report:\n" + progress);
        }
        return new Result(Verdict.values()[code], report.toString());
    }
}
