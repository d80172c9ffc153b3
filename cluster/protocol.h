/* The number of the protocol that the nodes of a cluster speak, to each other and through the
 * store's rows. All nodes of a cluster have the same number. Raise it when a node could not safely
 * run beside a node of the previous release. The upgrade is then: stop all nodes, migrate, start.
 */
#ifndef TROUPE_CLUSTER_PROTOCOL_H
#define TROUPE_CLUSTER_PROTOCOL_H

#define CLUSTER_PROTOCOL 6

#endif
