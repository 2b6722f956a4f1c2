package org.haarbiter.trial;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A command that has ended: its exit code, and what it printed. */
record Ended(int code, String out, String err) {

    /** Runs a command to its end, with nothing to read on its standard input. */
    static Ended of(ProcessBuilder command) throws IOException, InterruptedException {
        Path out = Files.createTempFile("out-", ".txt");
        Path err = Files.createTempFile("err-", ".txt");
        try {
            Process process = command.redirectOutput(out.toFile())
                    .redirectError(err.toFile())
                    .start();
            process.getOutputStream().close();
            Ended ended = new Ended(process.waitFor(), Files.readString(out), Files.readString(err));
            Secrets.mustNotBeSaid(String.join(" ", command.command()), ended.said());
            return ended;
        } finally {
            Files.delete(out);
            Files.delete(err);
        }
    }

    /** The command's whole output: standard output, then standard error. */
    String said() {
        return out + err;
    }
}
