package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** The exit code and output of a completed command. */
public record CommandOutput(int exitCode, String out, String err) {

    /** Runs a command to completion with empty standard input. */
    public static CommandOutput run(ProcessBuilder command) throws IOException, InterruptedException {
        Path out = Files.createTempFile("out-", ".txt");
        Path err = Files.createTempFile("err-", ".txt");
        try {
            Process process = command.redirectOutput(out.toFile())
                    .redirectError(err.toFile())
                    .start();
            process.getOutputStream().close();
            CommandOutput output = new CommandOutput(process.waitFor(), Files.readString(out), Files.readString(err));
            SecretLeakScanner.assertNoLeaks(String.join(" ", command.command()), output.combined());
            return output;
        } finally {
            Files.delete(out);
            Files.delete(err);
        }
    }

    /** The command's whole output: standard output, then standard error. */
    public String combined() {
        return out + err;
    }
}
