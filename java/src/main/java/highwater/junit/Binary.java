package highwater.junit;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** Finds and starts the {@code highwater} binary. */
final class Binary {
    private static String path = System.getenv("HIGHWATER_BINARY");

    private Binary() {}

    static synchronized ProcessBuilder command(List<String> arguments) throws IOException {
        if (path == null || path.isEmpty()) {
            path = unpack().toString();
        }
        var words = new ArrayList<>(arguments);
        words.add(0, path);
        return new ProcessBuilder(words);
    }

    private static Path unpack() throws IOException {
        String platform = System.getProperty("os.name") + "-" + System.getProperty("os.arch");
        try (var packed = Binary.class.getResourceAsStream(platform + "/highwater")) {
            if (packed == null) {
                throw new HighwaterException("this jar has no binary for " + platform + ": build it there, or set HIGHWATER_BINARY");
            }
            Path file = Files.createTempDirectory("highwater-junit-").resolve("highwater");
            file.getParent().toFile().deleteOnExit();
            file.toFile().deleteOnExit();
            Files.copy(packed, file);
            file.toFile().setExecutable(true);
            return file;
        }
    }

    /** Reads a process's output on a new thread. Maven would not show an inherited stream with its test. */
    static Thread follow(BufferedReader output, Consumer<String> action) {
        var thread = new Thread(() -> output.lines().forEach(action), "highwater-output");
        thread.setDaemon(true);
        thread.start();
        return thread;
    }
}
