// validate.mjs FILE: is that an OpenAPI document, by the schema of its version, and do all references lead somewhere?
import { Validator } from "@seriousme/openapi-schema-validator";

const validator = new Validator();
const { valid, errors } = await validator.validate(process.argv[2]);
if (!valid) console.error(JSON.stringify(errors, null, 1));
else validator.resolveRefs();
console.log(`OpenAPI ${validator.version}: ${valid ? "valid" : "not valid"}`);
process.exit(valid && validator.version === "3.1" ? 0 : 1);
