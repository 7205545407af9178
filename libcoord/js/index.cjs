"use strict";

const { Cell } = require("./lib/cell.cjs");
const { CoordError, LostError } = require("./lib/errors.cjs");

module.exports = { Cell, CoordError, LostError };
