// The code is CommonJS, so a program that loads both kinds has one copy of each class.
export { Cell, CoordError, LostError } from "./index.cjs";
