#!/bin/sh
# Imports a spreadsheet's CSV into a new table.
printf '\357\273\277sku,name,price\r\n007,"Tea, green",1.50\r\n8,"two\nlines ""quoted""",\r\n' >input/items.csv
lockstep -e '.import input/items.csv items' "$NODE"
