export { Cell } from "./lib/cell.js";
export { CoordError, LostError } from "./lib/errors.js";
