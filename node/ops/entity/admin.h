/* The node's state of the operators' methods inside entities (es->admin). */
#ifndef TROUPE_NODE_OPS_ENTITY_ADMIN_H
#define TROUPE_NODE_OPS_ENTITY_ADMIN_H

struct admin {
    struct purge *purges; /* see purge.h */
    struct hot *hot;      /* see hot.h; NULL while the profile is off */
};

#endif
