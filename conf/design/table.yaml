# Each row of a table is a point.
kind: table
path: ??? # CSV, xlsx, JSON or Parquet
sheet: null
