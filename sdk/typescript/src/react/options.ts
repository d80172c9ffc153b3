/** The options of the hooks, apart from React: pages without React have the SDK's types, too. */

/** The options of `useEntity`. They need not be memoized. */
export interface EntityOptions<View> {
  /** Returns the view after an event, without changing its arguments. Default: the node sends each changed view. */
  reduce?: ((view: View, event: any) => View) | undefined;
  /**
   * The view to show on the server, and in the browser until the live view arrives. After a change of the client, the
   * user or the id, it is ignored until its value changes too, unless it has only empty values and zeros.
   */
  initialView?: View | undefined;
  /** Also follows the output of the entity's tasks. */
  tasks?: boolean | undefined;
}
