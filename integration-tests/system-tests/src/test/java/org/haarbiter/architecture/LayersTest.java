package org.haarbiter.architecture;

import static com.tngtech.archunit.base.DescribedPredicate.not;
import static com.tngtech.archunit.core.domain.JavaAccess.Predicates.target;
import static com.tngtech.archunit.core.domain.JavaAccess.Predicates.targetOwner;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.type;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.name;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.nameMatching;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.Architectures.layeredArchitecture;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.properties.HasName;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.core.importer.Location;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import com.tngtech.archunit.library.dependencies.SliceAssignment;
import com.tngtech.archunit.library.dependencies.SliceIdentifier;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.master.core.state.ChangeHistory;
import org.haarbiter.master.core.state.ClusterState;

/** The allowed dependencies between packages; see docs/explanation/architecture.md. */
@AnalyzeClasses(
        packages = "org.haarbiter",
        importOptions = {ImportOption.DoNotIncludeTests.class, LayersTest.DoNotIncludeTestJars.class})
@ArchTag("ci")
class LayersTest {
    private static final String RULES = "org.haarbiter.master.core.rules..";
    private static final String ENDPOINTS = "org.haarbiter.master.core.endpoints";
    private static final String REPORTS = "org.haarbiter.master.core.reports";
    private static final String ENROLLMENT = "org.haarbiter.master.core.enrollment";

    /** Excludes other modules' test jars, which ArchUnit does not recognize as tests. */
    static final class DoNotIncludeTestJars implements ImportOption {
        @Override
        public boolean includes(Location location) {
            return !location.contains("-tests.jar");
        }
    }

    /** A core only computes: time, randomness and ordering are its inputs. */
    @ArchTest
    static final ArchRule CORES_DEPEND_ONLY_ON_THE_MODEL = classes()
            .that()
            .resideInAnyPackage("org.haarbiter.agent.core..", "org.haarbiter.master.core..")
            .should()
            .onlyDependOnClassesThat()
            .resideInAnyPackage(
                    "java.lang..",
                    "java.time", // for formatting a given time, never for reading the clock; see below
                    "java.util",
                    "java.util.function..",
                    "java.util.regex",
                    "java.util.stream..",
                    "org.jspecify..",
                    "org.pcollections", // persistent sorted maps
                    "org.haarbiter.common.model..",
                    "org.haarbiter.common.api", // commands and their arguments, which are plain records
                    "org.haarbiter.agent.engine",
                    "org.haarbiter.agent.core..",
                    "org.haarbiter.master.core..");

    @ArchTest
    static final ArchRule CORES_ARE_DETERMINISTIC = noClasses()
            .that()
            .resideInAPackage("..core..")
            .should()
            .callMethod(System.class, "nanoTime")
            .orShould()
            .callMethod(System.class, "currentTimeMillis")
            .orShould()
            .callMethod(java.time.Instant.class, "now")
            .orShould()
            .dependOnClassesThat()
            .areAssignableTo(java.time.Clock.class)
            .orShould()
            .dependOnClassesThat()
            .areAssignableTo(Thread.class)
            .orShould()
            .dependOnClassesThat()
            .belongToAnyOf(java.util.HashMap.class, java.util.IdentityHashMap.class, java.util.WeakHashMap.class)
            .orShould()
            .dependOnClassesThat()
            .belongToAnyOf(java.util.HashSet.class)
            .because("an order that changes between runs, or a clock, makes a decision unrepeatable");

    @ArchTest
    static final ArchRule DECISIONS_DO_NOT_READ_PROBLEMS = noClasses()
            .that()
            .resideInAnyPackage(RULES, "org.haarbiter.master.core.state..")
            .should()
            .accessTargetWhere(targetOwner(type(MemberReport.class)).and(target(name("problems"))))
            .because(
                    "the list is for operators, and is truncated on the wire; a fact that a rule needs has a field of its own");

    @ArchTest
    static final ArchRule MODEL_HAS_NO_INTERNAL_DEPENDENCIES = noClasses()
            .that()
            .resideInAPackage("org.haarbiter.common.model..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(
                    "org.haarbiter.common.protocol..",
                    "org.haarbiter.common.transport..",
                    "org.haarbiter.common.settings..",
                    "org.haarbiter.agent..",
                    "org.haarbiter.master..",
                    "org.haarbiter.dns..");

    @ArchTest
    static final ArchRule AGENT_DOES_NOT_DEPEND_ON_MASTER = noClasses()
            .that()
            .resideInAPackage("org.haarbiter.agent..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("org.haarbiter.master..", "org.haarbiter.dns..", "org.haarbiter.cli..");

    @ArchTest
    static final ArchRule MASTER_DOES_NOT_DEPEND_ON_AGENT = noClasses()
            .that()
            .resideInAPackage("org.haarbiter.master..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("org.haarbiter.agent..", "org.haarbiter.cli..");

    @ArchTest
    static final ArchRule AGENT_PASSES_NO_CAPABILITY_TO_A_CHILD = noClasses()
            .that()
            .resideInAPackage("org.haarbiter.agent..")
            .and()
            .resideOutsideOfPackage("org.haarbiter.agent.join")
            .should()
            .callMethod(ProcessBuilder.class, "start")
            .because("only ChildProcesses drops the agent's capabilities");

    @ArchTest
    static final ArchRule DNS_DEPENDS_ONLY_ON_COMMON = noClasses()
            .that()
            .resideInAPackage("org.haarbiter.dns..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("org.haarbiter.agent..", "org.haarbiter.master..", "org.haarbiter.cli..");

    @ArchTest
    static final ArchRule CLI_DOES_NOT_DEPEND_ON_DAEMONS = noClasses()
            .that()
            .resideInAPackage("org.haarbiter.cli..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(
                    "org.haarbiter.agent.core..",
                    "org.haarbiter.agent.daemon..",
                    "org.haarbiter.agent.state..",
                    "org.haarbiter.master..",
                    "org.haarbiter.dns..");

    /** {@code hactl inspect} shares the agent's checks. No other command may pay for loading them. */
    @ArchTest
    static final ArchRule ONLY_INSPECT_DEPENDS_ON_AGENT = noClasses()
            .that()
            .resideInAPackage("org.haarbiter.cli..")
            .and()
            .resideOutsideOfPackage("org.haarbiter.cli.inspect")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("org.haarbiter.agent..");

    @ArchTest
    static final ArchRule MEMBER_SERVICE_DEPENDS_ONLY_ON_COMMON = noClasses()
            .that()
            .resideInAPackage("org.haarbiter.member..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(
                    "org.haarbiter.agent..", "org.haarbiter.master..", "org.haarbiter.dns..", "org.haarbiter.cli..");

    @ArchTest
    static final ArchRule JRAFT_IS_CONFINED_TO_RAFT_PACKAGE = noClasses()
            .that()
            .resideInAPackage("org.haarbiter..")
            .and()
            .resideOutsideOfPackage("org.haarbiter.master.raft..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("com.alipay..");

    @ArchTest
    static final ArchRule BOUNCY_CASTLE_IS_CONFINED_TO_PKI_PACKAGE = noClasses()
            .that()
            .resideOutsideOfPackages("org.haarbiter.master.pki..", "org.haarbiter.testkit..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("org.bouncycastle..");

    @ArchTest
    static final ArchRule CORES_DO_NOT_DEPEND_ON_CONCRETE_ENGINES = noClasses()
            .that()
            .resideInAnyPackage("org.haarbiter.agent.core..", "org.haarbiter.master..", "org.haarbiter.common.model..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("org.haarbiter.agent.engine.*..");

    @ArchTest
    static final ArchRule ONLY_MAIN_CLASSES_CALL_EXIT = noClasses()
            .that()
            .haveSimpleNameNotEndingWith("Main")
            .and()
            .doNotHaveSimpleName("Hactl")
            .and()
            .resideInAnyPackage(
                    "org.haarbiter.agent..",
                    "org.haarbiter.master..",
                    "org.haarbiter.dns..",
                    "org.haarbiter.cli..",
                    "org.haarbiter.common.model..",
                    "org.haarbiter.common.transport..",
                    "org.haarbiter.common.settings..")
            .should()
            .callMethod(System.class, "exit", int.class)
            .orShould()
            .callMethod(Runtime.class, "halt", int.class);

    /**
     * Replicated state, observed state, rules, operator commands: each layer may use only those before it. The features
     * other than failover lie below them all, because {@link ClusterState} contains their state.
     */
    @ArchTest
    static final ArchRule MASTER_CORE_IS_LAYERED = layeredArchitecture()
            .consideringOnlyDependenciesInAnyPackage("org.haarbiter.master.core..")
            .layer("features")
            .definedBy(ENDPOINTS, REPORTS, ENROLLMENT)
            .layer("state")
            .definedBy("org.haarbiter.master.core.state..")
            .layer("observed")
            .definedBy("org.haarbiter.master.core.observed")
            .layer("rules")
            .definedBy(RULES)
            .layer("commands")
            .definedBy("org.haarbiter.master.core.commands")
            .layer("core")
            .definedBy("org.haarbiter.master.core")
            .whereLayer("core")
            .mayNotBeAccessedByAnyLayer()
            .whereLayer("commands")
            .mayOnlyBeAccessedByLayers("core")
            .whereLayer("rules")
            .mayOnlyBeAccessedByLayers("commands", "core")
            .whereLayer("observed")
            .mayOnlyBeAccessedByLayers("rules", "commands", "core")
            .whereLayer("features")
            .mayOnlyBeAccessedByLayers("state", "commands", "core")
            .whereLayer("features")
            .mayNotAccessAnyLayer();

    /**
     * A failover can be understood without endpoint groups, reports, enrollment and the change history. Their log
     * entries and the change history must stay in {@code state}, so they are selected by name.
     */
    @ArchTest
    static final ArchRule RULES_DO_NOT_DEPEND_ON_OTHER_FEATURES = noClasses()
            .that()
            .resideInAPackage(RULES)
            .should()
            .dependOnClassesThat(resideInAnyPackage(ENDPOINTS, REPORTS, ENROLLMENT)
                    .or(inState(
                            "(ReportEntries|EnrollmentEntries|Setting|SettingLookup)(\\$.*)?|DnsEntries\\$Endpoint.*")))
            .orShould()
            .accessTargetWhere(targetOwner(type(ClusterState.class))
                    .and(target(nameMatching(".*([eE]ndpoint|[rR]eports|[eE]nrollments).*|withChanges"))));

    @ArchTest
    static final ArchRule RULES_READ_ONLY_THE_FREEZE_OF_THE_CHANGE_HISTORY = noClasses()
            .that()
            .resideInAPackage(RULES)
            .should()
            .accessTargetWhere(
                    targetOwner(type(ChangeHistory.class)).and(not(target(nameMatching("freezeAt|freezeProblem")))));

    /** An operator has requested a scheduled switchover, so the rule that starts it records it as a change. */
    @ArchTest
    static final ArchRule RULES_RECORD_ONLY_SCHEDULED_SWITCHOVERS = noClasses()
            .that()
            .resideInAPackage(RULES)
            .and()
            .doNotHaveSimpleName("SwitchoverInitiator")
            .should()
            .dependOnClassesThat(inState("(Change|ChangeEntries)(\\$.*)?"));

    private static DescribedPredicate<HasName> inState(String classNames) {
        return nameMatching("org\\.haarbiter\\.master\\.core\\.state\\.(" + classNames + ")");
    }

    /** Each package is a slice of its own, so this also finds a cycle between a package and its subpackages. */
    @ArchTest
    static final ArchRule NO_PACKAGE_CYCLES =
            slices().matching("org.haarbiter.(**)").should().beFreeOfCycles();

    /** Each rule can be read without those that use it. */
    @ArchTest
    static final ArchRule NO_CYCLES_AMONG_RULES = slices().assignedFrom(new SliceAssignment() {
                @Override
                public SliceIdentifier getIdentifierOf(JavaClass type) {
                    return resideInAnyPackage(RULES).test(type)
                            ? SliceIdentifier.of(type.getName().split("\\$", -1)[0])
                            : SliceIdentifier.ignore();
                }

                @Override
                public String getDescription() {
                    return "the top-level classes of the rules";
                }
            })
            .should()
            .beFreeOfCycles();

    /** A simple name must identify its class in a stack trace, a log line or a search. */
    @ArchTest
    static void topLevelClassNamesAreUnique(JavaClasses classes) {
        assertThat(classes.stream()
                        .filter(JavaClass::isTopLevelClass)
                        .map(JavaClass::getSimpleName)
                        .filter(name -> !name.equals("package-info")))
                .doesNotHaveDuplicates();
    }
}
