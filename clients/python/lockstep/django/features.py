"""What the server's SQLite supports.

Django's SQLite back end derives these flags from the local library, which runs none of our
queries. Every server has at least SQLite 3.46.1, so they are constants and cost no request.
"""
import django
from django.db.backends.sqlite3 import features


class DatabaseFeatures(features.DatabaseFeatures):
    can_alter_table_drop_column = True
    can_alter_table_rename_column = True
    can_defer_constraint_checks = True
    # Django 3.2 cannot write a RETURNING clause for SQLite.
    can_return_columns_from_insert = django.VERSION >= (4, 0)
    requires_compound_order_by_subquery = False
    supports_aggregate_filter_clause = True
    supports_aggregate_order_by_clause = True
    supports_atomic_references_rename = True
    supports_frame_exclusion = True
    supports_frame_range_fixed_distance = True
    supports_functions_in_partial_indexes = True
    supports_json_field = True
    supports_order_by_nulls_modifier = True
    supports_over_clause = True
    supports_pragma_foreign_key_check = True
    supports_stored_generated_columns = True
    supports_update_conflicts = True
    supports_update_conflicts_with_target = True
    supports_uuid7_function = True  # Django's own needs Python 3.14.
    supports_virtual_generated_columns = True
    test_db_allows_multiple_connections = True
