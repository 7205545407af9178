// Compiles only if the types that openapi-typescript makes of the gateway's description are usable.
import type { components } from "./openapi.js";

export const claim: components["schemas"]["ClaimRequest"] = { path: "/jobs/report" };
export const isHeld = (answer: components["schemas"]["Claim"]): boolean => answer.state === "held";
