/* options.c - see options.h. */
#include "tools/coordctl/render/options.h"

#include "tools/coordctl/cli/arguments.h"
#include "tools/coordctl/render/pidfile.h"
#include "tools/coordctl/render/quote.h"

const char *render_options_check(const struct arguments *a)
{
    const struct render_options *o = &a->render;
    enum quote quote;
    if (a->operands_count == 0 && o->template_file == NULL)
        return "PATH is missing";
    if (o->target == NULL)
        return NULL;
    if (o->target[0] == '\0')
        return "--render is empty";
    if (a->from_revision != 0 || a->children || a->show_value)
        return "--render excludes --from, --children and --value";
    if (o->template_file != NULL && a->recursive)
        return "--template and -r exclude each other: the template names its nodes";
    if (o->quote != NULL && o->template_file == NULL)
        return "--quote needs --template";
    if (o->quote != NULL && !quote_parse(o->quote, &quote))
        return "--quote is not none, json, shell or html";
    if ((o->signal == NULL) != (o->pidfile == NULL))
        return "--signal and --pidfile need each other";
    if (o->signal != NULL && a->exec != NULL)
        return "--signal and --exec exclude each other";
    if (o->signal != NULL && pidfile_parse_signal(o->signal) == 0)
        return "--signal is not a signal such as HUP or USR1";
    return NULL;
}
