/**
 * An invalid value that a method may have taken from its caller, such as an empty ID. Unless the method catches the
 * error, the caller gets its status instead of `INTERNAL`.
 */
export class BadValue extends TypeError {
  readonly status: "INVALID_ARGUMENT" | "RESOURCE_EXHAUSTED";

  constructor(text: string, status: BadValue["status"] = "INVALID_ARGUMENT") {
    super(text);
    this.status = status;
  }
}
