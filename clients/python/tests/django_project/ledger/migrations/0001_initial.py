"""Creates the ledger's tables."""
from django.db import migrations, models


class Migration(migrations.Migration):
    operations = [
        migrations.CreateModel("Account", [
            ("id", models.AutoField(primary_key=True)),
            ("name", models.CharField(max_length=40, unique=True)),
            ("balance", models.BigIntegerField(default=0)),
        ]),
        migrations.CreateModel("Entry", [
            ("id", models.AutoField(primary_key=True)),
            ("account", models.ForeignKey("Account", models.CASCADE)),
            ("token", models.TextField()),
            ("at", models.DateTimeField(null=True)),
            ("price", models.DecimalField(max_digits=8, decimal_places=2, null=True)),
            ("receipt", models.BinaryField(null=True)),
            ("details", models.JSONField(null=True)),
        ]),
    ]
