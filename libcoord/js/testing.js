export { TestCell } from "./testing.cjs";
