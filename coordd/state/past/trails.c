/* trails.c - see trails.h. */
#include "coordd/state/past/trails.h"

#include <stdlib.h>
#include <string.h>

#include "coordd/state/path.h"
#include "libcoord/base/check.h"
#include "libcoord/base/prefetch.h"

/* The end of a path sorts before a slash, and a slash before every other byte. */
static unsigned byte_at(struct slice path, size_t at)
{
    return at >= path.length ? 0 : path.data[at] == '/' ? 1 : path.data[at];
}

static unsigned side_of(struct slice path, uint32_t bit)
{
    return byte_at(path, bit / 8) >> (7 - bit % 8) & 1;
}

/* Follows the path through the forks before `bit`. */
static struct branch *follow(struct branch *b, struct slice path, uint32_t bit)
{
    while (b->bit < bit)
        b = ((struct fork *)b)->sides[side_of(path, b->bit)];
    return b;
}

/* Returns the first bit in which the path differs from every trail's, or TRAILS_LEAF if it has a
 * trail. */
static uint32_t parting_bit(struct branch *top, struct slice path, struct trail **ret_nearest)
{
    *ret_nearest = (struct trail *)follow(top, path, TRAILS_LEAF);
    struct slice other = trail_path(*ret_nearest);
    size_t at = 0;
    while (at < path.length && at < other.length && path.data[at] == other.data[at])
        at++;
    unsigned differs = byte_at(path, at) ^ byte_at(other, at);
    return differs == 0 ? TRAILS_LEAF : (uint32_t)(8 * at + (size_t)__builtin_clz(differs) - 24);
}

struct trail *trails_find(const struct versions *v, struct slice path)
{
    struct trail *t = v->top == NULL ? NULL : (struct trail *)follow(v->top, path, TRAILS_LEAF);
    return t != NULL && slice_equal(trail_path(t), path) ? t : NULL;
}

static void prefetch_branch(const struct branch *b)
{
    prefetch_bytes(b, 1);
    prefetch_bytes((const char *)b + sizeof(struct fork) - 1, 1);
}

void trails_prefetch_paths(const struct versions *v, const struct slice *paths, size_t count)
{
    const struct branch *at[TRAILS_PREFETCH_MAX];
    for (size_t i = 0; i < count; i++)
        at[i] = v->top;
    for (bool moves = v->top != NULL; moves;) {
        moves = false;
        for (size_t i = 0; i < count; i++) {
            if (at[i]->bit == TRAILS_LEAF)
                continue;
            at[i] = ((const struct fork *)at[i])->sides[side_of(paths[i], at[i]->bit)];
            prefetch_branch(at[i]);
            moves = true;
        }
    }
    for (size_t i = 0; v->top != NULL && i < count; i++) {
        const struct trail *t = (const struct trail *)at[i];
        prefetch_bytes(t->path, 1);
        prefetch_bytes(t->newest, sizeof *t->newest);
    }
}

void trails_prefetch_entries(const struct version *first)
{
    const struct branch *at[TRAILS_PREFETCH_MAX];
    size_t count = 0;
    for (const struct version *e = first; e != NULL && count < TRAILS_PREFETCH_MAX;
         e = version_of(avl_next(&e->by_serial))) {
        prefetch_bytes(e, sizeof *e);
        prefetch_bytes(e->trail, sizeof *e->trail);
        at[count++] = &e->trail->branch;
    }
    for (bool moves = true; moves;) {
        moves = false;
        for (size_t i = 0; i < count; i++) {
            if (at[i]->parent == NULL)
                continue;
            at[i] = &at[i]->parent->branch;
            prefetch_branch(at[i]);
            moves = true;
        }
    }
}

static struct trail *first_in(struct branch *b)
{
    while (b->bit != TRAILS_LEAF)
        b = ((struct fork *)b)->sides[0];
    return (struct trail *)b;
}

static struct fork *fork_after(const struct branch *b)
{
    while (b->parent != NULL && b->parent->sides[1] == b)
        b = &b->parent->branch;
    return b->parent;
}

static struct trail *first_after(const struct branch *b)
{
    const struct fork *fork = fork_after(b);
    return fork == NULL ? NULL : first_in(fork->sides[1]);
}

struct trail *trails_next(const struct trail *t)
{
    return first_after(&t->branch);
}

struct trail *trails_at_least(const struct versions *v, struct slice path)
{
    struct trail *nearest = NULL;
    uint32_t bit = v->top == NULL ? TRAILS_LEAF : parting_bit(v->top, path, &nearest);
    if (bit == TRAILS_LEAF)
        return nearest;
    struct branch *b = follow(v->top, path, bit);
    return side_of(path, bit) == 0 ? first_in(b) : first_after(b);
}

/* A path and its descendants agree up to the last bit of the byte after it. */
struct version *trails_oldest_within(const struct versions *v, struct slice top)
{
    if (v->top == NULL)
        return NULL;
    uint32_t bit = path_is_root(top) ? 0 : (uint32_t)(8 * top.length + 7);
    struct version *oldest = follow(v->top, top, bit)->oldest;
    return path_within(trail_path(oldest->trail), top) ? oldest : NULL;
}

static struct branch **place_of(struct versions *v, const struct branch *b)
{
    return b->parent == NULL ? &v->top : &b->parent->sides[b->parent->sides[1] == b];
}

static struct trail *trail_of(struct versions *v, struct slice path)
{
    struct trail *t = NULL;
    uint32_t bit = v->top == NULL ? 0 : parting_bit(v->top, path, &t);
    if (bit == TRAILS_LEAF)
        return t;
    struct branch *other = (struct branch *)t;
    t = check_malloc(sizeof *t + path.length);
    *t = (struct trail){.branch.bit = TRAILS_LEAF, .length = (uint16_t)path.length};
    memcpy(t->path, path.data, path.length);
    t->path[path.length] = '\0';
    if (other == NULL) {
        v->top = &t->branch;
        return t;
    }

    while (other->parent != NULL && other->parent->branch.bit > bit) /* the place is usually near */
        other = &other->parent->branch;
    struct fork *fork = check_malloc(sizeof *fork);
    fork->branch = *other;
    fork->branch.bit = bit;
    *place_of(v, other) = &fork->branch;
    fork->sides[side_of(path, bit)] = &t->branch;
    fork->sides[!side_of(path, bit)] = other;
    other->parent = t->branch.parent = fork;
    return t;
}

static bool is_aged_creation(const struct versions *v, const struct version *entry)
{
    return entry != NULL && entry->facts.kind == VERSION_CREATED && entry->serial <= v->aged;
}

static void count_as_aged(const struct version *entry)
{
    bool begins_trail = entry->facts.kind == VERSION_CREATED && entry->older == NULL;
    uint64_t weight = version_weight(entry);
    for (struct branch *b = &entry->trail->branch; b != NULL; b = (struct branch *)b->parent) {
        b->aged_bytes += weight;
        b->aged_count++;
        b->creations_count += begins_trail;
    }
}

static void count_out(struct branch *b, uint64_t weight, bool is_aged)
{
    b->bytes -= weight;
    b->aged_bytes -= is_aged ? weight : 0;
    b->aged_count -= is_aged;
}

void trails_add(struct versions *v, struct slice path, struct version *entry)
{
    struct trail *t = entry->trail = trail_of(v, path);
    *(t->newest == NULL ? &t->branch.oldest : &t->newest->newer) = entry;
    entry->older = t->newest;
    t->newest = entry;
    if (entry->facts.kind == VERSION_LIST) {
        *(t->oldest_list == NULL ? &t->oldest_list : &t->newest_list->newer_list) = entry;
        t->newest_list = entry;
    } else {
        entry->revocation = t->revocation;
    }
    if (entry->facts.kind == VERSION_REVOKED)
        t->revocation = entry->serial;

    uint64_t weight = version_weight(entry);
    for (struct branch *b = &t->branch; b != NULL; b = (struct branch *)b->parent)
        b->bytes += weight;
    if (entry->serial <= v->aged) /* it is being loaded */
        count_as_aged(entry);
}

void trails_age(struct versions *v, const struct version *entry)
{
    v->aged = entry->serial;
    count_as_aged(entry);
}

static struct version *oldest_of(const struct fork *f)
{
    struct version *a = f->sides[0]->oldest, *b = f->sides[1]->oldest;
    return a->serial < b->serial ? a : b;
}

void trails_remove(struct versions *v, struct version *entry)
{
    struct trail *t = entry->trail;
    struct fork *above = t->branch.parent;
    uint64_t weight = version_weight(entry);
    bool is_aged = entry->serial <= v->aged;
    uint32_t creations = (uint32_t)(is_aged_creation(v, entry->newer) - is_aged_creation(v, entry));

    CHECK(t->branch.oldest == entry);
    t->branch.creations_count += creations;
    t->branch.oldest = entry->newer;
    count_out(&t->branch, weight, is_aged);
    if (t->oldest_list == entry && (t->oldest_list = entry->newer_list) == NULL)
        t->newest_list = NULL;
    if (entry->newer != NULL) {
        entry->newer->older = NULL;
    } else {
        struct fork *fork = above;
        if (fork == NULL) {
            v->top = NULL;
        } else {
            struct branch *other = fork->sides[fork->sides[0] == &t->branch];
            *place_of(v, &fork->branch) = other;
            above = other->parent = fork->branch.parent;
        }
        free(fork);
        free(t);
    }
    for (; above != NULL; above = above->branch.parent) {
        count_out(&above->branch, weight, is_aged);
        above->branch.creations_count += creations;
        if (above->branch.oldest == entry)
            above->branch.oldest = oldest_of(above);
    }
}

/* Returns the weight with which a side attracts the search, or 0 if it is light. Young entries
 * count only in proportion to the aged ones, because those pay for them. */
static uint64_t pull_of(const struct versions *v, const struct branch *b)
{
    if (b->aged_bytes <= v->budget / TRAILS_HEAVY_SHARE)
        return 0;
    return b->bytes < TRAILS_YOUNG_FACTOR * b->aged_bytes ? b->bytes
                                                          : TRAILS_YOUNG_FACTOR * b->aged_bytes;
}

struct version *trails_victim(const struct versions *v)
{
    const struct branch *b = v->top;
    CHECK(b->aged_count > 0);
    while (b->bit != TRAILS_LEAF) {
        struct branch *const *sides = ((const struct fork *)b)->sides;
        uint64_t left = pull_of(v, sides[0]), right = pull_of(v, sides[1]);
        const struct branch *fuller = sides[sides[1]->aged_count > sides[0]->aged_count];
        if (left > 0 || right > 0)
            b = sides[right > left];
        else if (fuller->aged_count > TRAILS_MANY)
            b = fuller;
        else
            break;
    }
    return b->oldest;
}

struct version *trails_spare_creation(const struct versions *v)
{
    const struct branch *b = v->top;
    if (b->creations_count <= v->budget / TRAILS_CREATIONS_SHARE / VERSIONS_ENTRY_BYTES)
        return NULL;
    while (b->bit != TRAILS_LEAF) {
        struct branch *const *sides = ((const struct fork *)b)->sides;
        b = sides[sides[1]->creations_count > sides[0]->creations_count];
    }
    return b->oldest;
}

static bool trail_is_sound(const struct versions *v, const struct trail *t)
{
    struct branch rest = t->branch;
    for (const struct version *e = rest.oldest; e != NULL; e = e->newer)
        count_out(&rest, version_weight(e), e->serial <= v->aged);
    return rest.oldest != NULL && rest.bytes == 0 && rest.aged_bytes == 0 && rest.aged_count == 0 &&
           rest.creations_count == is_aged_creation(v, rest.oldest);
}

static bool fork_is_sound(const struct fork *f)
{
    const struct branch *b = &f->branch, *left = f->sides[0], *right = f->sides[1];
    return left->parent == f && right->parent == f && left->bit > b->bit && right->bit > b->bit &&
           b->oldest == oldest_of(f) && b->bytes == left->bytes + right->bytes &&
           b->aged_bytes == left->aged_bytes + right->aged_bytes &&
           b->aged_count == left->aged_count + right->aged_count &&
           b->creations_count == left->creations_count + right->creations_count;
}

/* Each fork lies between two neighbouring trails. */
bool trails_are_sound(const struct versions *v)
{
    for (const struct trail *t = v->top == NULL ? NULL : first_in(v->top); t != NULL;
         t = trails_next(t)) {
        const struct fork *fork = fork_after(&t->branch);
        if (!trail_is_sound(v, t) || (fork != NULL && !fork_is_sound(fork)))
            return false;
    }
    return true;
}
