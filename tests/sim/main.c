/* main.c - coord-sim's command line. See README.md in this folder. */
#define _GNU_SOURCE
#include <ctype.h>
#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "libcoord/base/check.h"
#include "tests/sim/byzantine/byzantine.h"
#include "tests/sim/lines/lines.h"
#include "tests/sim/search/search.h"
#include "tests/sim/series.h"

enum { EXIT_USAGE = 2, SEEDS_MAX = 100000, RUNS_DEFAULT = 100, LINE_BYTES = 512 };

static const char usage[] =
    "usage: coord-sim [--runs N | --minutes M | --seconds S] [--first SEED | --fresh] [--jobs J]\n"
    "       coord-sim --seed SEED [--trace] [--once]\n"
    "       coord-sim --seeds FILE\n"
    "\n"
    "  --runs N       N runs with the seeds 1 to N (default 100)\n"
    "  --minutes M    as many runs as M minutes allow; or --seconds S\n"
    "  --first SEED   begin with another seed\n"
    "  --fresh        begin with a seed from the system's generator\n"
    "  --jobs J       processes at a time (default: one for each processor)\n"
    "  --seed SEED    one run, twice, compared\n"
    "  --trace        with --seed: all that happens in it\n"
    "  --once         with --seed: no second run\n"
    "  --seeds FILE   the seeds in FILE, one a line, each with its options; # begins a comment\n"
    "  --quiet        no progress line\n"
    "  --zookeeper    ZooKeeper clients and relays in place of the native clients\n"
    "  --search       clients that search for the leader, and a model of the servers\n"
    "  --clients N    with --search: a crowd of N, whose leader fails\n"
    "  --balanced     with --clients: the crowd reaches only a load balancer\n"
    "  --count        with --search: count ended jobs and other failures, and go on\n"
    "  --lines        a large change on a line of limited bandwidth, and a model of the leader\n"
    "  --byzantine    simulate liars: agreement alone, and whole cells in some runs\n"
    "  --cells        with --byzantine: a whole cell in every run\n"
    "  --liars N      with --byzantine: 0 to 3 in every run (default: each run draws 0 to 2)\n"
    "  --successive   with --byzantine: whole cells whose liars are replaced one after another\n"
    "\n"
    "Exit status: 0 all was well; 10 safety, 11 liveness, 12 crash; 2 wrong usage.\n"
    "After a failure the last line is the command that shows it again.\n";

struct options {
    uint64_t runs, first, seed;
    uint32_t seconds, jobs;
    bool fresh, has_seed, trace, once, quiet;
    const char *seeds;
    bool byzantine, cells, zookeeper, search, balanced, count, lines;
    uint64_t clients; /* 0: drawn */
    int liars;        /* -1: drawn */
    struct simulator simulator;
};

/* For what a crash has to say in a signal handler. */
static char crash_text[256];

static void on_abort(int number)
{
    (void)number;
    ssize_t ignored = write(STDOUT_FILENO, crash_text, strlen(crash_text));
    (void)ignored;
    _exit(VERDICT_CRASH);
}

static bool parse_number(const char *text, uint64_t most, uint64_t *ret)
{
    char *end = NULL;
    errno = 0;
    unsigned long long v = strtoull(text, &end, 10);
    if (errno != 0 || end == text || *end != '\0' || text[0] == '-' || v > most)
        return false;
    *ret = v;
    return true;
}

static int complain(const char *what)
{
    fprintf(stderr, "coord-sim: %s\n%s", what, usage);
    return EXIT_USAGE;
}

static int parse(int argc, char **argv, struct options *o)
{
    static const struct option known[] = {
        {"runs", required_argument, NULL, 'n'},
        {"minutes", required_argument, NULL, 'm'},
        {"seconds", required_argument, NULL, 'e'},
        {"first", required_argument, NULL, 'f'},
        {"fresh", no_argument, NULL, 'F'},
        {"jobs", required_argument, NULL, 'j'},
        {"seed", required_argument, NULL, 's'},
        {"trace", no_argument, NULL, 't'},
        {"seeds", required_argument, NULL, 'S'},
        {"quiet", no_argument, NULL, 'q'},
        {"help", no_argument, NULL, 'h'},
        {"byzantine", no_argument, NULL, 'b'},
        {"liars", required_argument, NULL, 'l'},
        {"cells", no_argument, NULL, 'c'},
        {"successive", no_argument, NULL, 'U'},
        {"zookeeper", no_argument, NULL, 'z'},
        {"search", no_argument, NULL, 'r'},
        {"clients", required_argument, NULL, 'C'},
        {"balanced", no_argument, NULL, 'A'},
        {"count", no_argument, NULL, 'o'},
        {"lines", no_argument, NULL, 'L'},
        {"once", no_argument, NULL, 'O'},
        {NULL, 0, NULL, 0},
    };
    uint64_t v = 0;
    for (int c; (c = getopt_long(argc, argv, "", known, NULL)) != -1;) {
        bool good = true;
        switch (c) {
        case 'n':
            good = parse_number(optarg, UINT32_MAX, &o->runs) && o->runs > 0;
            break;
        case 'm':
            good = parse_number(optarg, 100000, &v) && v > 0;
            o->seconds = 60 * (uint32_t)v;
            break;
        case 'e':
            good = parse_number(optarg, 100000, &v) && v > 0;
            o->seconds = (uint32_t)v;
            break;
        case 'f':
            good = parse_number(optarg, UINT64_MAX, &o->first);
            break;
        case 'F':
            o->fresh = true;
            break;
        case 'j':
            good = parse_number(optarg, 64, &v) && v > 0;
            o->jobs = (uint32_t)v;
            break;
        case 's':
            good = o->has_seed = parse_number(optarg, UINT64_MAX, &o->seed);
            break;
        case 't':
            o->trace = true;
            break;
        case 'O':
            o->once = true;
            break;
        case 'S':
            o->seeds = optarg;
            break;
        case 'q':
            o->quiet = true;
            break;
        case 'b':
            o->byzantine = true;
            break;
        case 'c':
            o->cells = true;
            break;
        case 'U':
            o->liars = LIARS_SUCCESSIVE;
            break;
        case 'z':
            o->zookeeper = true;
            break;
        case 'r':
            o->search = true;
            break;
        case 'L':
            o->lines = true;
            break;
        case 'A':
            o->balanced = true;
            break;
        case 'o':
            o->count = true;
            break;
        case 'C':
            good = parse_number(optarg, SEARCH_CLIENTS_MAX, &o->clients) && o->clients > 0;
            break;
        case 'l':
            good = parse_number(optarg, BYZANTINE_LIARS_MAX, &v);
            o->liars = (int)v;
            break;
        case 'h':
            fputs(usage, stdout);
            exit(0);
        default:
            return EXIT_USAGE;
        }
        if (!good)
            return complain("a number is wrong");
    }
    if (optind < argc)
        return complain("too many arguments");
    if (o->trace && !o->has_seed)
        return complain("--trace needs --seed");
    if (o->once && !o->has_seed)
        return complain("--once needs --seed");
    if (o->liars >= 0 && !o->byzantine)
        return complain("--liars needs --byzantine");
    if (o->liars == LIARS_SUCCESSIVE && !o->byzantine)
        return complain("--successive needs --byzantine");
    if (o->cells && !o->byzantine)
        return complain("--cells needs --byzantine");
    if (o->zookeeper && o->byzantine)
        return complain("a Byzantine cell does not serve ZooKeeper's protocol");
    if (o->clients != 0 && !o->search)
        return complain("--clients needs --search");
    if (o->count && !o->search)
        return complain("--count needs --search");
    if (o->balanced && o->clients == 0)
        return complain("--balanced needs --clients");
    if (o->search && (o->zookeeper || o->byzantine))
        return complain("--search has its own clients and servers");
    if (o->lines && (o->search || o->zookeeper || o->byzantine))
        return complain("--lines has its own clients and servers");
    const struct search_options search = {(uint32_t)o->clients, o->balanced, o->count};
    o->simulator = o->byzantine   ? byzantine_simulator(o->liars, o->cells)
                   : o->search    ? search_simulator(search)
                   : o->lines     ? lines_simulator
                   : o->zookeeper ? zookeeper_simulator
                                  : paxos_simulator;
    return 0;
}

static int run_one(const struct options *o, const char *program)
{
    struct outcome outcome;
    printf("seed %" PRIu64 ", commit %s\n", o->seed, COORD_SIM_COMMIT);
    o->simulator.describe(&o->simulator, o->seed);
    snprintf(crash_text, sizeof(crash_text),
             "CRASH failure: the run ended the process\n%s%s --seed %" PRIu64 " --trace\n", program,
             o->simulator.flags, o->seed);
    fflush(stdout);
    signal(SIGABRT, on_abort);
    signal(SIGSEGV, on_abort);
    outcome_of(&o->simulator, o->seed, !o->once, o->trace ? stdout : NULL, &outcome);
    if (outcome.verdict != VERDICT_OK) {
        printf("%s failure after %.3f s of virtual time: %s\n", verdict_text(outcome.verdict),
               (double)outcome.virtual_ns / 1e9, outcome.what);
        printf("%s%s --seed %" PRIu64 " --trace\n", program, o->simulator.flags, o->seed);
        return outcome.verdict;
    }
    printf("ok: %" PRIu64 " calls, %.3f s of virtual time, hash %016" PRIx64 ", trace %016" PRIx64
           "\n",
           outcome.calls, (double)outcome.virtual_ns / 1e9, outcome.hash, outcome.trace_hash);
    return 0;
}

/* One series: the seeds of consecutive lines that have the same options. */
struct kept {
    uint64_t seeds[SEEDS_MAX];
    uint64_t count;
    char flags[LINE_BYTES];
};

/* Runs and empties `k`. Its options add to those of the command line. */
static int run_group(struct kept *k, struct options o, struct series series)
{
    char name[] = "coord-sim", *words[LINE_BYTES / 2 + 2] = {name}, *rest = NULL;
    int count = 1;
    if (k->count == 0)
        return 0;
    while ((words[count] = strtok_r(count == 1 ? k->flags : NULL, " \t", &rest)) != NULL)
        count++;
    optind = 0;
    int status = parse(count, words, &o);
    series.simulator = &o.simulator;
    series.seeds = k->seeds;
    series.count = k->count;
    k->count = 0;
    return status != 0 ? status : (int)series_run(&series);
}

/* Splits a line, in place, into its first word and the trimmed rest before the comment. */
static char *cut_flags(char *line)
{
    size_t end = strcspn(line, "#\n");
    while (end > 0 && isspace((unsigned char)line[end - 1]))
        end--;
    line[end] = '\0';
    char *blank = line + strcspn(line, " \t"), *flags = blank + strspn(blank, " \t");
    *blank = '\0';
    return flags;
}

static int run_kept(const struct options *o, const struct series *series)
{
    static struct kept k;
    char line[LINE_BYTES];
    int status = 0;
    FILE *in = fopen(o->seeds, "r");
    if (in == NULL) {
        perror(o->seeds);
        return EXIT_USAGE;
    }
    setbuf(in, NULL); /* a worker's exit would move the shared offset of a buffered file */
    while (status == 0 && fgets(line, sizeof(line), in) != NULL) {
        const char *flags = cut_flags(line);
        if (line[0] == '\0')
            continue;
        if (k.count == SEEDS_MAX || strcmp(flags, k.flags) != 0)
            status = run_group(&k, *o, *series);
        snprintf(k.flags, sizeof(k.flags), "%s", flags);
        if (status == 0 && !parse_number(line, UINT64_MAX, &k.seeds[k.count++])) {
            fprintf(stderr, "coord-sim: %s: %s is no seed\n", o->seeds, line);
            status = EXIT_USAGE;
        }
    }
    fclose(in);
    if (status == 0 && k.count == 0)
        printf("no seeds in %s\n", o->seeds);
    return status != 0 ? status : run_group(&k, *o, *series);
}

int main(int argc, char **argv)
{
    struct options o = {.runs = RUNS_DEFAULT, .first = 1, .liars = -1};
    int status = parse(argc, argv, &o);
    if (status != 0)
        return status;
    if (o.has_seed)
        return run_one(&o, argv[0]);
    long processors = sysconf(_SC_NPROCESSORS_ONLN);
    struct series series = {
        .simulator = &o.simulator,
        .program = argv[0],
        .commit = COORD_SIM_COMMIT,
        .first = o.first,
        .count = o.seconds > 0 ? UINT32_MAX : o.runs,
        .seconds = o.seconds,
        .jobs = o.jobs > 0       ? o.jobs
                : processors > 0 ? (uint32_t)processors
                                 : 1,
        .quiet = o.quiet,
    };
    if (o.fresh && getrandom(&series.first, sizeof(series.first), 0) != sizeof(series.first)) {
        perror("getrandom");
        return EXIT_USAGE;
    }
    if (o.seeds != NULL)
        return run_kept(&o, &series);
    if (o.fresh)
        series.first >>= 16; /* shorter to type */
    printf("seeds from %" PRIu64 ", commit %s\n", series.first, COORD_SIM_COMMIT);
    return series_run(&series);
}
