// What `$node` answers, as far as the pages read it. ProtoJSON: 64-bit integers are strings, and what is zero,
// empty or false may be missing; format.ts has num() for the first, `?? 0` does for the rest.

export type Big = string | number;

export interface NodeCondition {
  cause?: string;
  subject?: string;
  level?: string;
  text?: string;
  title?: string;
  advice?: string;
  avoid?: string;
  of_cluster?: boolean;
}
export interface NodeTopics {
  known?: Big;
  owned?: Big;
  polls?: Big;
  watched?: Big;
  followers?: Big;
  published?: Big;
  published_per_s?: Big;
  lag_ms?: Big;
  memory_bytes?: Big;
}

export interface NodeStatus {
  name: string;
  version?: string;
  revision?: string;
  cluster?: string;
  cluster_uid?: string;
  generation?: Big;
  state?: string;
  uptime_ms?: Big;
  address?: string;
  peer_address?: string;
  gossip_address?: string;
  zone?: string;
  machine?: string;
  kinds?: string[];
  store?: string;
  troubles?: NodeCondition[];
  lease_age_ms?: Big;
  partitions?: number;
  partitions_owned?: number;
  partitions_proposed?: number;
  partitions_unowned?: number;
  members_live?: number;
  members_suspect?: number;
  ring_hash?: Big;
  owners_hash?: Big;
  topics?: NodeTopics;
  copies?: NodeCopies | null;
  entities_resident?: Big;
  entities_dirty?: Big;
  memory_bytes?: Big;
  calls?: Big;
  calls_per_s?: Big;
  crashes?: Big;
  persist_lag_ms?: Big;
  commit_us?: Big;
  overdue?: Big;
  rows_saved?: Big;
  rows_loaded?: Big;
  reminders?: Big;
  messages?: Big;
}

export interface NodeCopies {
  trail_bytes?: Big;
  trail_bytes_max?: Big;
  partitions_awaited?: number;
}

export interface Member {
  name: string;
  state?: string;
  suspect?: boolean;
  self?: boolean;
  address?: string;
  zone?: string;
  version?: string;
  revision?: string;
  weight?: number;
  generation?: Big;
  state_age_ms?: Big;
  owned?: number;
  proposed?: number;
  load?: number;
}
export interface Members {
  members?: Member[];
  partitions?: number;
  unowned?: number;
  ring_hash?: Big;
  owners_hash?: Big;
}

export interface Ring {
  nodes?: string[];
  owner?: number[];
  epoch?: Big[];
  proposed?: number[];
}

export interface TransferBatch {
  out?: boolean;
  node?: string;
  phase?: string;
  partitions?: number;
  entities?: Big;
  bytes?: Big;
  age_ms?: Big;
}
export interface Transfers {
  node?: string;
  batches?: TransferBatch[];
  pending?: { node?: string; partitions?: number; entities?: Big; bytes?: Big }[];
  partitions_out?: Big;
  partitions_in?: Big;
  entities_out?: Big;
  entities_in?: Big;
  freeze_max_us?: Big;
}

export interface OwnerChange {
  epoch?: Big;
  owner?: string;
  previous?: string;
  cause?: string;
  at_ms?: Big;
}
export interface History {
  partition?: number;
  changes?: OwnerChange[];
}

export interface Kind {
  name: string;
  open?: boolean;
  version?: number;
  held?: string;
  methods?: number;
  entities?: Big;
}
export interface Kinds {
  node?: string;
  lacks?: string;
  kinds?: Kind[];
}
export interface Method {
  name: string;
  read?: boolean;
  durable?: boolean;
  request_type?: string;
  response_type?: string;
  request?: string;
  response?: string;
}

export interface SeriesLine {
  name: string;
  unit?: string;
  values?: number[];
}
export interface SeriesSpan {
  span: string;
  step_ms: number;
  end_ms: number;
  lines?: SeriesLine[];
}
export interface Series {
  node?: string;
  spans?: SeriesSpan[];
}

export interface HotEntity {
  entity: string;
  kind: string;
  id: string;
  calls_per_s?: number;
  busy_percent?: number;
  bytes_per_s?: number;
  us_per_call?: number;
}
export interface HotMethod {
  kind: string;
  method: string;
  calls_per_s?: number;
  busy_percent?: number;
  bytes_per_s?: number;
  us_per_call?: number;
}
export interface Top {
  node?: string;
  counting_ms?: number;
  calls_per_s?: number;
  busy_percent?: number;
  entities?: HotEntity[];
  methods?: HotMethod[];
}

export interface KindRates {
  kind: string;
  calls?: number;
  errors?: number;
  latency?: number[];
  p50_ms?: number;
  p99_ms?: number;
  p999_ms?: number;
  crashes?: number;
  entities?: number;
  held?: string;
  methods?: { method: string; statuses?: { status: string; calls?: number }[] }[];
  background?: KindRates["methods"];
}
export interface Rates {
  node?: string;
  at_ms: number;
  latency_ms?: number[];
  kinds?: KindRates[];
}

export interface HeatColumn {
  latency?: number[];
  calls?: number;
  errors?: number;
  crashes?: number;
}
export interface Heat {
  node?: string;
  kind?: string;
  latency_ms?: number[];
  step_ms: number;
  end_ms: number;
  columns?: HeatColumn[];
}

export interface LogLine {
  number: number;
  at_ms: number;
  level: string;
  message: string;
  fields?: { key: string; value?: string }[];
}
export interface Log {
  node?: string;
  lines?: LogLine[];
  next?: number;
}

export interface Inspect {
  node?: string;
  entity?: string;
  partition?: number;
  owner?: string;
  owner_address?: string;
  epoch?: number;
  proposed?: string;
  phase?: string;
  version?: number;
  saved_version?: number;
  unsaved_ms?: number;
  idle_ms?: number;
  mailbox?: number;
  gated?: number;
  memory_bytes?: number;
  timers?: { name?: string; due_in_ms?: number }[];
  calls_out?: number;
  answers_owed?: number;
  reminders?: number;
  messages?: number;
  subscriptions?: number;
  crashes?: number;
  quarantine?: string;
  quarantine_left_ms?: number;
}

export interface Quarantined {
  entity: string;
  why?: string;
  age_ms?: Big;
  ended_node?: boolean;
  strikes?: number;
  left_ms?: Big;
  until_released?: boolean;
  version?: string;
}

export interface PlannedReminder {
  name?: string;
  due_ms?: Big;
  period_ms?: Big;
  catch_up?: string;
  cron?: string;
  zone?: string;
  attempts?: number;
  not_before_ms?: Big;
  parked?: boolean;
}
export interface PlannedMessage {
  to?: string;
  method?: string;
  attempts?: number;
  status?: string;
  not_before_ms?: Big;
  parked?: boolean;
  sent?: boolean;
}
export interface Plans {
  reminders?: PlannedReminder[];
  messages?: PlannedMessage[];
  tasks?: PlannedTask[];
  changed?: number;
  reminders_total?: number;
  messages_total?: number;
  tasks_total?: number;
}
export interface PlannedTask {
  entity: string;
  kind: string;
  id: string;
  name: string;
  label?: string;
  key: string;
  phase: string;
  attempt?: number;
  node?: string;
  started_ms?: Big;
  not_before_ms?: Big;
  status?: string;
  error?: string;
  done_failures?: number;
}
export interface TaskStats {
  name: string;
  workers?: number;
  running?: number;
  queued?: number;
  oldest_wait_ms?: Big;
  succeeded?: Big;
  failed?: Big;
  cancelled?: Big;
  errors?: Big;
  losses?: Big;
}
export interface Tasks {
  node: string;
  names?: TaskStats[];
  tasks?: PlannedTask[];
  more?: boolean;
}
export interface SavedTasks {
  tasks?: PlannedTask[];
  next?: object;
}
export interface PlannedEntity {
  entity: string;
  kind: string;
  id: string;
  reminders?: number;
  messages?: number;
  parked?: number;
  due_ms?: Big;
}
export interface Planned {
  entities?: PlannedEntity[];
  more?: boolean;
}

export interface FailureExample {
  id: string;
  at_ms: number;
  via?: string;
  status?: string;
  text?: string;
  sender?: string;
  trace_id?: string;
}
export interface FailureGroup {
  key: string;
  kind: string;
  method?: string;
  error_class: string;
  frame?: string;
  count: number;
  first_ms: number;
  last_ms: number;
  examples?: FailureExample[];
  stack?: string;
}
export interface Failures {
  failures?: FailureGroup[];
  refusals?: FailureGroup[];
  replaced?: number;
}

export interface ParkedEntity {
  entity: string;
  kind: string;
  id: string;
  parked: number;
}

export interface SavedEntity {
  id: string;
  version?: Big;
  saved_ms?: Big;
  state_bytes?: number;
}
export interface SavedEntities {
  entities?: SavedEntity[];
  more?: boolean;
  next_after?: string;
  next_partition?: number;
}
