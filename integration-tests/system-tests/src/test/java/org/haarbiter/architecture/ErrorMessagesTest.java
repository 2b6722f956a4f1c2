package org.haarbiter.architecture;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.source.tree.BinaryTree;
import com.sun.source.tree.BlockTree;
import com.sun.source.tree.CatchTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.ConditionalExpressionTree;
import com.sun.source.tree.ExpressionTree;
import com.sun.source.tree.IdentifierTree;
import com.sun.source.tree.LambdaExpressionTree;
import com.sun.source.tree.MemberSelectTree;
import com.sun.source.tree.MethodInvocationTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.ParenthesizedTree;
import com.sun.source.tree.Tree;
import com.sun.source.tree.VariableTree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreeScanner;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * No message of the programs shows the name of a Java exception: they use {@code ErrorText.of}. The sources are only
 * parsed, which is fast, so an exception is recognized by its declaration. The readers of {@code ha-client}'s messages
 * are Java developers.
 */
class ErrorMessagesTest {
    private static final List<String> MODULES = List.of(
            "ha-common",
            "ha-agent",
            "ha-master",
            "ha-cli",
            "dns-adapter/providers",
            "dns-adapter/server",
            "member-workload");

    private static final Pattern EXCEPTION = Pattern.compile("(Throwable|Exception|LinkError)$");

    /** The types whose message may be missing, be only a path, or begin with the class of a cause. */
    private static final Pattern UNSAFE_MESSAGE =
            Pattern.compile("\\b(Throwable|(Runtime|IO|UncheckedIO|Execution|Completion|SSL)?Exception)\\b");

    /** The methods of a future whose callback has the failure as its last parameter. */
    private static final Set<String> CALLBACKS =
            Set.of("whenComplete", "whenCompleteAsync", "handle", "handleAsync", "exceptionally");

    @Test
    void programsDescribeExceptionsWithErrorText() throws IOException {
        List<Path> sources = new ArrayList<>();
        for (String module : MODULES) {
            try (Stream<Path> files = Files.walk(Path.of("../..", module, "src/main/java"))) {
                files.filter(file -> file.toString().endsWith(".java"))
                        .filter(file -> !file.endsWith("ErrorText.java"))
                        .forEach(sources::add);
            }
        }

        assertThat(violations(sources)).as("use ErrorText.of(exception)").isEmpty();
    }

    @Test
    void findsEachWayToShowAName(@TempDir Path directory) throws IOException {
        Path source = Files.writeString(directory.resolve("A.java"), """
                class A {
                    void bad(Throwable t) {
                        try { run(); } catch (SqlException | IOException e) {
                            log("a: " + e, e.toString(), e.getMessage(), "b" + (quiet ? "" : e.getCause()));
                        }
                        log(String.valueOf(t), t.getClass().getSimpleName());
                        future.whenComplete((result, failure) -> log("c" + result + failure));
                    }
                    void good(String t, SqlException e) {
                        log("d" + t + e.getMessage() + ErrorText.of(e), e);
                    }
                }
                """);

        assertThat(violations(List.of(source))).hasSize(7);
    }

    private static List<String> violations(List<Path> sources) throws IOException {
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        List<String> found = new ArrayList<>();
        try (StandardJavaFileManager files = compiler.getStandardFileManager(null, null, UTF_8)) {
            JavacTask task = (JavacTask) compiler.getTask(
                    null, files, null, List.of("-proc:none"), null, files.getJavaFileObjectsFromPaths(sources));
            for (CompilationUnitTree unit : task.parse()) {
                new Finder(unit.getSourceFile().getName(), found).scan(unit, new HashMap<>());
            }
        }
        return found;
    }

    /** Its parameter has the declared type of each variable in scope. */
    private static final class Finder extends TreeScanner<Void, Map<String, String>> {
        private final String file;
        private final List<String> found;

        Finder(String file, List<String> found) {
            this.file = file;
            this.found = found;
        }

        @Override
        public Void visitMethod(MethodTree tree, Map<String, String> types) {
            return super.visitMethod(tree, new HashMap<>(types));
        }

        @Override
        public Void visitBlock(BlockTree tree, Map<String, String> types) {
            return super.visitBlock(tree, new HashMap<>(types));
        }

        @Override
        public Void visitCatch(CatchTree tree, Map<String, String> types) {
            return super.visitCatch(tree, new HashMap<>(types));
        }

        @Override
        public Void visitVariable(VariableTree tree, Map<String, String> types) {
            types.put(tree.getName().toString(), String.valueOf(tree.getType()));
            return super.visitVariable(tree, types);
        }

        @Override
        public Void visitBinary(BinaryTree tree, Map<String, String> types) {
            if (tree.getKind() == Tree.Kind.PLUS) {
                check(tree.getLeftOperand(), EXCEPTION, types, tree);
                check(tree.getRightOperand(), EXCEPTION, types, tree);
            }
            return super.visitBinary(tree, types);
        }

        @Override
        public Void visitMethodInvocation(MethodInvocationTree tree, Map<String, String> types) {
            if (!(tree.getMethodSelect() instanceof MemberSelectTree method)) {
                return super.visitMethodInvocation(tree, types);
            }
            String name = method.getIdentifier().toString();
            List<? extends ExpressionTree> arguments = tree.getArguments();
            switch (name) {
                case "toString", "getClass" -> check(method.getExpression(), EXCEPTION, types, tree);
                case "getMessage" -> check(method.getExpression(), UNSAFE_MESSAGE, types, tree);
                case "valueOf", "append", "println", "format", "formatted" ->
                    arguments.forEach(argument -> check(argument, EXCEPTION, types, tree));
                default -> {}
            }
            if (CALLBACKS.contains(name)
                    && !arguments.isEmpty()
                    && arguments.get(0) instanceof LambdaExpressionTree callback
                    && !callback.getParameters().isEmpty()) {
                List<? extends VariableTree> parameters = callback.getParameters();
                Map<String, String> inner = new HashMap<>(types);
                inner.put(parameters.getLast().getName().toString(), "Throwable");
                scan(method, types);
                return scan(callback.getBody(), inner);
            }
            return super.visitMethodInvocation(tree, types);
        }

        private void check(ExpressionTree value, Pattern forbidden, Map<String, String> types, Tree use) {
            String type = "";
            if (value instanceof ParenthesizedTree parenthesized) {
                check(parenthesized.getExpression(), forbidden, types, use);
            } else if (value instanceof ConditionalExpressionTree conditional) {
                check(conditional.getTrueExpression(), forbidden, types, use);
                check(conditional.getFalseExpression(), forbidden, types, use);
            } else if (value instanceof IdentifierTree variable) {
                type = types.getOrDefault(variable.getName().toString(), "");
            } else if (value instanceof MethodInvocationTree call
                    && call.getMethodSelect() instanceof MemberSelectTree method
                    && method.getIdentifier().contentEquals("getCause")) {
                type = "Throwable";
            }
            if (forbidden.matcher(type).find()) {
                found.add(file + ": " + use);
            }
        }
    }
}
