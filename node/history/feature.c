/* Connects the history to the core: see node/entities/features.h. */
#include "node/history/history.h"

const struct feature history_feature = {
    .methods = FEATURE_METHODS({METHOD_HISTORY, history__run_read},
                               {METHOD_CLEAR_HISTORY, history__run_clear}),
};
